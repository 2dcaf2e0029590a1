# yaml-language-server: $schema=../../../schema/overlay.schema.json
# What the variable other_certificates adds to the playbook rotate-ca.
version: 1
name: other_certificates
description: Take the listed certificates through each stage, on each master with kubeadm's, and then on the other hosts.

steps:
  - id: nothing_left
    with: {listed: '${gather("others_left.left")}'}

  # Hosts of etcd share these plays with the masters, but must wait until all masters have reached the stage.
  - {id: trust_others, when: vars.play_stage in steps.course.stages && "masters" in host.groups}
  - {id: sign_others, when: vars.play_stage in steps.course.stages && "masters" in host.groups}
  - {id: drop_others, when: vars.play_stage in steps.course.stages && "masters" in host.groups}

insert:
  # No stage begins without one of these hosts, unless --limit leaves it out.
  - after: survey
    plays:
      - name: survey other certificates
        hosts: other_certificate_hosts
        serial: all
        on_failure: stop
        steps:
          - id: others_ahead
            action: find-other-certs
            with: {certificates: "${vars.other_certificates}", rotations: "${steps.course.rotations}"}

  - after: trust_files
    steps:
      - {include: steps/stage-others.yaml, as: trust}

  - after: sign_leaves
    steps:
      - {include: steps/stage-others.yaml, as: sign}

  - after: drop_files
    steps:
      - {include: steps/stage-others.yaml, as: drop}

  - after: trust on workers
    plays:
      - name: trust on other hosts
        hosts: [other_certificate_hosts, "!masters"]
        may_be_empty: true
        vars: {play_stage: trust}
        serial: 1
        on_failure: rollback
        steps:
          - place: before_host
            with:
              node: ${steps?.machine?.node ?? steps?.worker?.node ?? ""}
              stage: trust

          - {include: steps/stage-others.yaml, as: trust_host}

          - place: after_host
        finally:
          - place: always_after_host

  - after: sign on workers
    plays:
      - name: sign on other hosts
        hosts: [other_certificate_hosts, "!masters"]
        may_be_empty: true
        vars: {play_stage: sign}
        serial: 1
        on_failure: rollback
        steps:
          - place: before_host
            with:
              node: ${steps?.machine?.node ?? steps?.worker?.node ?? ""}
              stage: sign

          - {include: steps/stage-others.yaml, as: sign_host}

          - place: after_host
        finally:
          - place: always_after_host

  - after: drop on workers
    plays:
      - name: drop on other hosts
        hosts: [other_certificate_hosts, "!masters"]
        may_be_empty: true
        vars: {play_stage: drop}
        serial: 1
        on_failure: rollback
        steps:
          - place: before_host
            with:
              node: ${steps?.machine?.node ?? steps?.worker?.node ?? ""}
              stage: drop

          - {include: steps/stage-others.yaml, as: drop_host}

          - place: after_host
        finally:
          - place: always_after_host

  - before: before the drop
    plays:
      - name: other certificates before the drop
        hosts: other_certificate_hosts
        serial: all
        on_failure: stop
        steps:
          - id: others_left
            action: find-other-certs
            when: steps.course.drop
            with: {certificates: "${vars.other_certificates}", rotations: "${steps.course.rotations}"}

  - after: finish
    plays:
      - name: finish on other hosts
        hosts: [other_certificate_hosts, "!masters"]
        may_be_empty: true
        serial: all
        on_failure: continue
        steps:
          - id: others_result
            action: check-expiry
            with: {final: true, only_others: '${not ("workers" in host.groups)}'}
