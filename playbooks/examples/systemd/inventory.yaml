# yaml-language-server: $schema=../../../schema/inventory.schema.json
# kube-apiserver, kube-controller-manager and kube-scheduler as systemd units with
# these names need no settings: Certbook finds them, restarts those that were
# started before their certificates were renewed, and proves that the new
# certificates are in use.
version: 1
description: nodes whose control plane runs as systemd units, reached through a jump host

ssh:
  user: root
  jump: [ops@bastion.example.net]

hosts:
  m1: {address: 10.0.0.11}
  m2: {address: 10.0.0.12}
  m3: {address: 10.0.0.13}

groups:
  masters: {hosts: [m1, m2, m3]}
