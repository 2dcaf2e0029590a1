# yaml-language-server: $schema=../../../schema/overlay.schema.json
# What the variable other_certificates adds to the playbook rollback.
version: 1
name: other_certificates
description: Tell the status about restored certificates on hosts that are no nodes.

insert:
  - after: result
    steps:
      - id: others_result
        action: check-expiry
        when: host.name in vars.other_hosts && "other_certificate_hosts" in host.groups
        with: {before: "${vars.renew_before}", only_others: '${not ("workers" in host.groups)}'}
        on_error: warn
