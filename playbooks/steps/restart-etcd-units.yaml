# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Restart an etcd of Kubespray or KubeKey for its new CA, and prove that it works.
steps:
  - id: etcd_units
    action: restart-etcd
    when: vars.restart != "none"
    timeout: 15m

  - id: etcd_units_verified
    action: verify-etcd-certs
    when: vars.verify_served
