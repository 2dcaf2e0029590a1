# yaml-language-server: $schema=../../../schema/overlay.schema.json
# What the variable other_certificates adds to the playbook check. On a master, the
# step expiry checks these certificates too.
version: 1
name: other_certificates
description: Check the listed certificates on hosts that are no masters.

insert:
  - after: check
    plays:
      - name: other_hosts
        hosts: [other_certificate_hosts, "!masters"]
        may_be_empty: true
        serial: all
        on_failure: continue
        steps:
          - id: others_result
            action: check-expiry
            with: {before: "${vars.renew_before}", final: true, only_others: '${not ("workers" in host.groups)}'}
            timeout: 2m
