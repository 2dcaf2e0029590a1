# yaml-language-server: $schema=../../schema/overlay.schema.json
# What the variable approve_requests adds to the playbook renew.
version: 1
name: approve_requests
description: Approve the requests of kubelets with serverTLSBootstrap.

insert:
  - before: renew
    plays:
      - name: approvals
        hosts: masters
        serial: all
        on_failure: continue
        steps:
          - include: steps/approve-kubelets.yaml
