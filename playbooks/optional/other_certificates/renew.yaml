# yaml-language-server: $schema=../../../schema/overlay.schema.json
# What the variable other_certificates adds to the playbooks renew and extend-ca.
version: 1
name: other_certificates
description: Renew the listed certificates with kubeadm's on each master, and then on the other hosts.

# Of kubeadm's certificates that are signed elsewhere, only those that are not listed.
steps:
  - {id: requests, with: {names: "${steps.this_master.external}"}}
  - {id: install, with: {names: "${steps.this_master.external}"}}

insert:
  - after: survey
    plays:
      # A host that cannot be reached does not hold up the masters.
      - name: survey_others
        hosts: other_certificate_hosts
        serial: all
        on_failure: continue
        steps:
          - include: steps/survey-others.yaml

  - before: renew
    plays:
      # What has expired comes first, because the health gate of the masters may
      # need that etcd or load balancer.
      - name: expired_others
        hosts: other_certificate_hosts
        serial: 1
        on_failure: rollback
        steps:
          - place: before_host
            with:
              node: ${steps?.preflight?.node ?? steps?.others_expiry?.node ?? ""}
              kubeadm: ${steps?.preflight?.kubeadm ?? ""}
              down: true

          - include: steps/renew-expired-others.yaml

          - place: after_host
        finally:
          - place: always_after_host

  - after: kubelet_conf
    steps:
      - {include: steps/renew-others.yaml, as: others}

  - after: renew
    plays:
      # A maintenance window of the masters is also that of the other hosts.
      - name: postponed_before_others
        hosts: masters
        serial: all
        on_failure: continue
        steps:
          - id: postponed_before_others
            action: assert
            when: steps.result.skipped && steps.renewed_good.skipped
            once: true
            with: {that: true}

      - name: other_hosts
        hosts: [other_certificate_hosts, "!masters"]
        may_be_empty: true
        serial: 1
        on_failure: rollback
        steps:
          - id: other_hosts_postponed
            action: postpone
            when: steps.postponed_before_others.status == "ok"
            with: {reason: the masters were postponed}

          - place: before_host
            with:
              node: ${steps?.others_expiry?.node ?? ""}

          - {include: steps/renew-others.yaml, as: other_hosts}

          - id: others_result
            name: the expiry dates
            action: check-expiry
            with: {before: "${vars.renew_before}", final: true, only_others: '${not ("workers" in host.groups)}'}

          - place: after_host
        finally:
          - place: always_after_host
