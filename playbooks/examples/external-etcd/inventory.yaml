# yaml-language-server: $schema=../../../schema/inventory.schema.json
# An etcd on its own hosts: certbook run external-etcd -i inventory.yaml
version: 1
description: three control-plane nodes and an external etcd of three members
ssh: {user: ops}
hosts:
  m1: {address: 10.0.0.11}
  m2: {address: 10.0.0.12}
  m3: {address: 10.0.0.13}
  e1: {address: 10.0.0.21}
  e2: {address: 10.0.0.22}
  e3: {address: 10.0.0.23}
groups:
  masters: {hosts: [m1, m2, m3]}
  etcd: {hosts: [e1, e2, e3]}
