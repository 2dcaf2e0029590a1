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
          - place: before_host
            with:
              node: ${steps?.preflight?.node ?? steps?.others_expiry?.node ?? ""}
              kubeadm: ${steps?.preflight?.kubeadm ?? ""}
              down: true
              emergency: true

          - include: steps/renew-expired-others.yaml

          - place: after_host

          - id: others_result
            action: check-expiry
            when: not ("masters" in host.groups)
            with: {before: "${vars.renew_before}", final: true, only_others: '${not ("workers" in host.groups)}'}
        finally:
          - place: always_after_host
