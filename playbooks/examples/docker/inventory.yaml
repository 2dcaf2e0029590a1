# yaml-language-server: $schema=../../../schema/inventory.schema.json
# Three masters with docker as the container runtime (dockershim or cri-dockerd).
# Certbook detects this from the kubelet's configuration.
version: 1
description: three control-plane nodes with docker

ssh:
  user: ops                 # a user with sudo; commands then run as root
  identity: [~/.ssh/id_ed25519]

hosts:
  m1: {address: 10.0.0.11}
  m2: {address: 10.0.0.12}
  m3: {address: 10.0.0.13, ssh: {port: 2222}}

groups:
  masters: {hosts: [m1, m2, m3]}
