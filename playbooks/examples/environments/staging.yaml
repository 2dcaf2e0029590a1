# yaml-language-server: $schema=../../../schema/inventory.schema.json
# certbook run -i staging.yaml
version: 1
description: staging; it is renewed a month before production, during office hours
overlays: [rules.yaml]

vars:
  environment: staging
  renew_before: 60d
  window: [{days: [mon-thu], from: "09:00", to: "16:00"}]
  careful: false

ssh: {user: ops}
hosts:
  m1: {address: 10.1.0.11}
  m2: {address: 10.1.0.12}
  m3: {address: 10.1.0.13}
  lb1: {address: 10.1.0.10}
groups:
  masters: {hosts: [m1, m2, m3]}
