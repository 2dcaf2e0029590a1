# yaml-language-server: $schema=../../../schema/inventory.schema.json
# certbook run -i production.yaml
version: 1
description: production; it is changed on Friday night, with a snapshot and a drain
overlays: [rules.yaml]

vars:
  environment: production
  window: [{days: [fri], from: "22:00", to: "04:00"}]

ssh: {user: ops}
hosts:
  m1: {address: 10.0.0.11}
  m2: {address: 10.0.0.12}
  m3: {address: 10.0.0.13}
  lb1: {address: 10.0.0.10}
groups:
  masters: {hosts: [m1, m2, m3]}
