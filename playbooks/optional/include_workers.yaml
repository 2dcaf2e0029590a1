# yaml-language-server: $schema=../../schema/overlay.schema.json
# What the variable include_workers adds to the playbook renew.
version: 1
name: include_workers
description: After the masters, check the workers and renew the serving certificates of their kubelets.

plays:
  - {name: approvals, hosts: [masters, workers], optional: true}

insert:
  - after: renew
    plays:
      # A maintenance window of the masters is also that of the workers.
      - name: postponed_masters
        hosts: masters
        serial: all
        on_failure: continue
        steps:
          - id: masters_postponed
            action: assert
            when: steps.result.skipped && steps.renewed_good.skipped
            once: true
            with: {that: true}

      # A worker that cannot be reached, or is not ready, does not hold up the others.
      - name: survey_workers
        hosts: [workers, "!masters"]
        serial: all
        on_failure: continue
        steps:
          - id: worker_preflight
            action: preflight
            with: {cluster: false}

      - name: servers
        hosts: [workers, "!masters"]
        serial: [1, 10%]
        on_failure: isolate
        max_failures: 0
        steps:
          - id: workers_postponed
            action: postpone
            when: steps.masters_postponed.status == "ok" || vars.restart == "none" || not ("all" in vars.names)
            with:
              reason: '${steps.masters_postponed.status == "ok" ? "workers wait for a run that also renews the masters" : "workers wait for a run that has neither restart=none nor names"}'

          - place: before_host
            with:
              node: ${steps.worker_preflight.node}
              kubeadm: ${steps.worker_preflight.kubeadm}

          - include: steps/renew-worker-server.yaml

          - place: after_host
        finally:
          - place: always_after_host
