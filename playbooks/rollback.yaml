# yaml-language-server: $schema=../schema/playbook.schema.json
# Restores every file that a run and its resumes replaced.
#
#   certbook rollback RUN              run this, with the hashes from the run's log
#   certbook rollback RUN --limit m1   only on this host
#
# It first refuses what would cut a host off, with or without force. Then,
# one host at a time: check that the cluster can do without it, save the current
# files, restore the old ones, restart what still uses the newer ones, and check
# health. If a step fails, the files of that host are returned to their previous
# state and the run ends. certbook rollback adds the undo of the run's own steps.
version: 1
name: rollback
description: Restore every file that a run replaced, and restart what still uses the newer ones.

vars:
  # certbook rollback sets the first six.
  undo: {default: none, about: The run to undo.}
  force: {default: false, about: "Also restore expired certificates, and overwrite files that were changed since the run."}
  hashes: {default: {}, about: "Original SHA-256 of each file, by host and path, from the run's log."}
  resumes: {default: {}, about: "The same for the runs that resumed it, by host, run and path."}
  other_hosts: {default: [], about: "Hosts on which the run did not touch Kubernetes, such as a bastion."}
  etcd_hosts: {default: [], about: Hosts on which the run renewed a Kubespray or KubeKey etcd.}
  # By default that of the run.
  renew_before: {default: 30d, type: duration, about: A certificate is due if it expires within this time.}
  restart: {default: auto, about: "How to restart static pods: auto, container, manifest or none; see renew."}
  verify_served: {default: true, about: Verify that the restored certificates are in use.}
  health_gate: {default: true, about: Only change a control-plane node if the cluster can tolerate losing it.}
  add_sans: {default: [], about: SANs that the API server's certificate must have.}

plays:
  # Prevents two runs from changing the same cluster at once, wherever they were
  # started. The first master whose API answers takes the lock. If none answers, a
  # warning says so, and only the locks on the hosts protect them.
  - name: lock
    hosts: all
    serial: 1
    on_failure: stop
    steps:
      - id: cluster_lock
        action: lock-cluster
        when: host.name not in vars.other_hosts && true not in gather("cluster_lock.held")

  # No host is changed unless the files of all can be restored, and all would
  # still accept each other afterwards.
  - name: look ahead
    hosts: all
    serial: all
    on_failure: stop
    steps:
      - id: consequences
        action: undo-run
        with:
          run: ${vars.undo}
          force: ${vars.force}
          hashes: ${vars.hashes[host.name] ?? {}}
          resumes: ${vars.resumes[host.name] ?? {}}
          verify_only: true

  # Each "place" is a hook point, where overlays add steps (docs/customizing.md).
  # A play with only an unused hook point is left out.
  #
  # Like a recovery, a rollback skips the steps before the run and before a host.
  - name: before run
    hosts: all
    on_failure: stop
    steps:
      - place: before_run
        with:
          emergency: true

  - name: rollback
    hosts: all
    serial: 1
    on_failure: rollback
    steps:
      - place: before_host

      # Its files may have changed while the earlier hosts were rolled back.
      - id: restorable
        action: undo-run
        with:
          run: ${vars.undo}
          force: ${vars.force}
          hashes: ${vars.hashes[host.name] ?? {}}
          resumes: ${vars.resumes[host.name] ?? {}}
          verify_only: true

      # As in renew.
      - id: rollback_gate
        action: health-gate
        when: vars.health_gate && vars.restart != "none" && ("masters" in host.groups || host.name in vars.etcd_hosts || host.name not in vars.other_hosts)
        with: {etcd_unit: "${host.name in vars.etcd_hosts}"}
        retry: {attempts: 8, delay: 2s, backoff: 2, max_delay: 30s}

      - id: undo
        action: undo-run
        with:
          run: ${vars.undo}
          force: ${vars.force}
          hashes: ${vars.hashes[host.name] ?? {}}
          resumes: ${vars.resumes[host.name] ?? {}}

      - id: kubelet
        action: restart-service
        when: vars.restart != "none" && host.name not in vars.other_hosts
        with:
          name: kubelet
          reads: [/etc/kubernetes/kubelet.conf, /var/lib/kubelet/pki/kubelet.crt]

      - id: restart
        action: restart-container
        when: host.name not in vars.other_hosts
        with: {method: "${vars.restart}", others: true, memory_before: 0} # only for restored files
        timeout: 20m

      - id: etcd_verified
        action: verify-etcd-certs
        when: host.name in vars.etcd_hosts && vars.verify_served

      - id: healthy
        action: wait-ready
        when: vars.restart != "none" && host.name not in vars.other_hosts
        with: {within: 5m}

      - id: verify
        name: that the restored certificates are in use
        action: verify-certs
        when: host.name not in vars.other_hosts
        with: {enabled: "${vars.verify_served}"}
        retry: {attempts: 15, delay: 2s}

      # Restored certificates may be due: 'certbook status' has to know.
      - id: result
        name: the expiry dates
        action: check-expiry
        when: host.name not in vars.other_hosts
        with: {before: "${vars.renew_before}", add_sans: "${vars.add_sans}"}
        on_error: warn

      - place: after_host
    finally:
      - place: always_after_host

  - name: after run
    hosts: all
    steps:
      - place: after_run
