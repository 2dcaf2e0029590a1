# yaml-language-server: $schema=../../../schema/overlay.schema.json
# What the variable other_certificates adds to the playbook recover.
version: 1
name: other_certificates
description: Renew the listed certificates that have expired, because the control plane may need them.

insert:
  # Neither play holds up the recovery if it fails on a host that is no master.
  - before: processes
    plays:
      - name: survey_others
        hosts: other_certificate_hosts
        serial: all
        on_failure: continue
        steps:
          - include: steps/survey-others.yaml

      - name: expired_others
        hosts: other_certificate_hosts
        serial: 1
        on_failure: isolate
        steps:
          - include: steps/renew-expired-others.yaml

          - id: others_result
            action: check-expiry
            when: not ("masters" in host.groups)
            with: {before: "${vars.renew_before}", final: true, only_others: '${not ("workers" in host.groups)}'}
