# yaml-language-server: $schema=../schema/playbook.schema.json
# Renews the certificates of an external etcd that was set up with kubeadm, and the
# masters' client certificate for it.
#
#   certbook plan external-etcd -i inventory.yaml     show the changes
#   certbook run  external-etcd -i inventory.yaml     make them
#   certbook run  renew         -i inventory.yaml     then renew the masters
#
# The inventory needs the etcd hosts in the group etcd and the masters in the group
# masters. The etcd hosts are renewed first, one at a time; a member that has the key
# of etcd's CA signs for those that lack it. Then each master creates a new key and a
# request, such a member signs the request, and the master installs the certificate.
# No private key leaves its host.
#
# A second run changes nothing.
version: 1
name: external-etcd
description: Renew an external etcd, one member at a time, and the API servers' etcd client certificate.

include_vars: [vars/retention.yaml]

vars:
  renew_before: {default: 30d, type: duration, about: A certificate is due if it expires within this time.}
  exchange: {default: certbook-requests, about: Directory on the controller for CSRs. It holds no secrets.}
  client_validity: {default: 365d, type: duration, about: Validity of a new client certificate.}
  backup_root: {default: /var/backups/certbook, about: "Directory for backups on each host, with one subdirectory (0700) per run."}
  restart: {default: auto, about: "How to restart static pods: auto, container, manifest or none; see renew."}
  restart_all: {default: false, about: "Always restart etcd and kube-apiserver, one host at a time; see renew."}
  restart_grace: {default: 5s, type: duration, about: How long a container may take to stop before it is killed; see renew.}

plays:
  - name: lock
    hosts: masters
    serial: 1
    on_failure: stop
    steps:
      - include: steps/lock-cluster.yaml

  # Check everything before changing anything.
  - name: survey
    hosts: [etcd, masters]
    serial: all
    on_failure: stop
    steps:
      - id: expiry
        action: check-expiry
        with: {before: "${vars.renew_before}"}

      # Checks for root, kubeadm's version, another running kubeadm, free space,
      # clocks and matching keys. Warns of anything else that renews certificates.
      - id: preflight
        action: preflight
        with: {copies: "${steps.expiry.due > 0}", for_etcd: true}

      - id: this_master
        action: find-work
        with:
          before: ${steps.expiry.due_within}
          names: "${'etcd' in host.groups ? ['all'] : ['apiserver-etcd-client']}"
          kubelet_server: false
          restart: ${vars.restart}
          restart_all: ${vars.restart_all}

      # A key that does not match its certificate prevents the component from
      # starting again. On the etcd hosts, the pair is renewed below. A master's
      # pair for etcd counts as lost.
      - id: whole_pairs
        action: assert
        with:
          that: ${"etcd" in host.groups || len(steps?.preflight?.half_renewed ?? []) == 0 || steps.this_master.damaged}
          message: a private key does not match its certificate, as after an interrupted renewal; fix that first with 'certbook run renew'

      # A host with a different CA would sign certificates that the others do not
      # trust. The masters have different CAs than the etcd hosts.
      - id: etcd_hosts
        action: compare-masters
        with:
          group: etcd
          cas: ${gather_by_host("expiry.cas")}
          etcd_down: ${gather_by_host("expiry.etcd_down")}
          healthy: ${gather_by_host("preflight.healthy")}
          work: '${vars.restart == "none" ? {} : gather_by_host("this_master.summary")}' # Without restarts, no member waits.

      - id: master_hosts
        action: compare-masters
        with: {group: masters, cas: '${gather_by_host("expiry.cas")}', healthy: '${gather_by_host("preflight.healthy")}'}

      - id: same_cas
        action: assert
        with:
          that: ${steps.etcd_hosts.have_same_cas && steps.master_hosts.have_same_cas}
          message: the etcd hosts, or the masters, do not all have the same CAs; 'certbook check -o json' shows the fingerprint (sha256) of each

  # Each "place" is a hook point, where overlays add steps (docs/customizing.md).
  # A play with only an unused hook point is left out.
  - name: before run
    hosts: [etcd, masters]
    on_failure: stop
    steps:
      - place: before_run
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
          down: ${steps.expiry.control_plane_expired > 0}
          emergency: ${steps.master_hosts.out_of_service && sum(gather("expiry.control_plane_expired")) > 0}

  # Expired members come first, one at a time, if a due one would have to wait for
  # them at its gate. Nothing is rolled back here, because the old files do not work.
  - name: expired
    hosts: etcd
    serial: 1
    on_failure: stop
    steps:
      - place: before_host
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
          down: true

      - id: backup_expired
        action: backup-dir
        when: steps.etcd_hosts.expired_first && steps.expiry.etcd_down
        with:
          src: /etc/kubernetes
          leave_out: [tmp, "**/ca.key", "**/front-proxy-ca.key", "**/sa.key"]
          dest: ${vars.backup_root}
          keep: ${vars.keep_backups}
          keep_for: ${vars.keep_for}

      - id: renew_expired
        action: renew-certs
        when: steps.etcd_hosts.expired_first && steps.expiry.etcd_down
        with: {before: "${vars.renew_before}", missing: generate}
        timeout: 10m

      # A member that runs reloads its pairs, and is not restarted.
      - id: start_expired
        action: restart-container
        when: steps.etcd_hosts.expired_first && steps.expiry.etcd_down && not steps.etcd_hosts.out_of_service
        with: {components: [etcd], method: "${vars.restart}"}
        timeout: 10m

      - id: expired_ready
        action: wait-ready
        when: steps.etcd_hosts.expired_first && steps.expiry.etcd_down && not steps.etcd_hosts.out_of_service && vars.restart != "none"
        with: {components: [etcd], within: 3m}

      - place: after_host
        when: not steps.etcd_hosts.out_of_service
    finally:
      - place: always_after_host

  # Without a quorum, a single renewed member cannot become healthy. So the run only
  # waits for the members once all have their files, and starts them together.
  - name: revive
    hosts: etcd
    serial: all
    on_failure: stop
    steps:
      - id: revive_etcd
        action: restart-container
        when: steps.etcd_hosts.expired_first && steps.etcd_hosts.out_of_service
        with: {components: [etcd], method: "${vars.restart}"}
        timeout: 10m

      - id: revived
        action: wait-ready
        when: steps.etcd_hosts.expired_first && steps.etcd_hosts.out_of_service && vars.restart != "none"
        with: {components: [etcd], within: 5m}

      - place: after_host
        when: steps.etcd_hosts.out_of_service

  - name: etcd
    hosts: etcd
    serial: 1               # never two members at once: etcd needs its quorum
    on_failure: rollback
    steps:
      # The other members must be able to run without this one; see renew. While
      # some have expired, a plan cannot know that, and an idle member need not.
      - id: etcd_gate
        name: the cluster's health
        action: health-gate
        when: >-
          steps.expiry.api_expired == 0 && vars.restart != "none" &&
          not (true in gather("expiry.etcd_down") && (run.dry || not (steps.this_master.will_change || steps.this_master.may_stop_etcd)))
        retry: {attempts: 8, delay: 2s, backoff: 2, max_delay: 30s}

      - id: etcd_healthy
        action: wait-ready
        when: steps.expiry.control_plane_expired == 0 && not steps.this_master.damaged
        with: {components: [etcd], within: 2m}

      - place: before_host
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
          down: ${steps.expiry.control_plane_expired > 0}

      - id: backup_etcd
        action: backup-dir
        when: steps.this_master.needs_renewal && (steps?.renew_expired?.skipped ?? true)
        with:
          src: /etc/kubernetes
          # kubeadm's own backups of etcd (one per upgrade), and keys that are
          # never renewed
          leave_out: [tmp, "**/ca.key", "**/front-proxy-ca.key", "**/sa.key"]
          dest: ${vars.backup_root}
          keep: ${vars.keep_backups}
          keep_for: ${vars.keep_for}

      - id: renew_etcd
        action: renew-certs
        when: steps.this_master.needs_renewal && (steps?.renew_expired?.skipped ?? true)
        with: {before: "${vars.renew_before}", missing: generate}
        timeout: 10m

      - id: restart_etcd
        action: restart-container
        with:
          components: [etcd]
          method: ${vars.restart}
          all: ${vars.restart_all}
        timeout: 10m

      - id: etcd_ready
        action: wait-ready
        when: vars.restart != "none"
        with: {components: [etcd], within: 3m}

      - id: etcd_verified
        name: that the new certificates are in use
        action: verify-certs
        with: {components: [etcd]}
        retry: {attempts: 15, delay: 2s}

      # The status and the metrics take the new dates from this step.
      - id: member_expiry
        name: the expiry dates
        action: check-expiry
        with: {before: "${vars.renew_before}"}
        on_error: warn

      - place: after_host
    finally:
      - place: always_after_host

  # An API server that is down only because of the members must be back before
  # another one can be spared. Restarting the kubelet ends its backoff.
  - name: revive api
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - id: revive_api
        action: restart-service
        when: >-
          not (steps?.preflight?.healthy ?? true) && steps.expiry.control_plane_expired == 0 && not steps.this_master.damaged &&
          true in gather("expiry.etcd_down") && vars.restart != "none"
        with: {name: kubelet, force: true}

      - id: api_revived
        action: wait-ready
        when: >-
          not (steps?.preflight?.healthy ?? true) && steps.expiry.control_plane_expired == 0 && not steps.this_master.damaged &&
          true in gather("expiry.etcd_down") && vars.restart != "none"
        with: {within: 6m}

  # A master that has lost its client certificate counts as damaged, and is left to
  # 'certbook run renew', which also replaces whatever else is lost there.
  - name: requests
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - id: requests
        action: request-certs
        when: not steps.this_master.damaged
        with:
          to: ${vars.exchange}/${host.name}
          names: [apiserver-etcd-client]
          before: ${vars.renew_before}

  # The first host with the CA key signs all requests; the others have nothing left to sign.
  # If no host has the key, a request makes the step fail before any master changes.
  - name: sign
    hosts: etcd
    serial: 1
    on_failure: stop
    steps:
      - id: sign
        action: sign-certs
        when: >-
          any(steps.expiry.certificates, .name == "etcd-server" && .renewable) ||
          none(values(hosts), any(.steps?.expiry?.certificates ?? [], .name == "etcd-server" && .renewable))
        with:
          from: ${vars.exchange}
          names: [apiserver-etcd-client]
          validity: ${vars.client_validity}

  - name: masters
    hosts: masters
    serial: 1
    on_failure: rollback
    steps:
      # A plan cannot know the cluster's health while members have expired. A master
      # that stays as it is does not wait for a damaged one.
      - {include: steps/gate.yaml, when: 'not (run.dry && true in gather("expiry.etcd_down")) && not steps.this_master.damaged && (steps.this_master.will_change || true not in gather("this_master.damaged"))'}

      - id: healthy_before
        action: wait-ready
        when: steps.expiry.control_plane_expired == 0 && not steps.this_master.damaged
        with: {within: 2m}

      - place: before_host
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
          down: ${steps.expiry.control_plane_expired > 0}

      - id: install
        action: install-certs
        when: not steps.this_master.damaged
        with:
          from: ${vars.exchange}/${host.name}
          names: [apiserver-etcd-client]
          before: ${vars.renew_before}

      # A master with other expired certificates cannot start before they are renewed
      # as well. It gets its client certificate for etcd, and 'certbook run renew'
      # does the rest.
      - id: left
        name: the expiry dates
        action: check-expiry
        with: {before: "${vars.renew_before}", final: true}

      # An API server that could not reach etcd has failed again and again, and the
      # kubelet waits up to five minutes before it restarts such a container.
      # Restarting the kubelet resets that.
      - id: kubelet
        action: restart-service
        when: steps.expiry.control_plane_expired > 0 && steps.left.control_plane_expired == 0 && not steps.this_master.damaged && vars.restart != "none"
        with: {name: kubelet, force: true}

      - id: restart
        action: restart-container
        when: steps.left.control_plane_expired == 0 && not steps.this_master.damaged
        with:
          components: [kube-apiserver]
          method: ${vars.restart}
          all: ${vars.restart_all}
          grace: ${vars.restart_grace}
          memory_before: ${vars.renew_before}
        timeout: 20m

      - id: healthy_after
        action: wait-ready
        when: steps.left.control_plane_expired == 0 && not steps.this_master.damaged && vars.restart != "none"
        with: {within: 3m}

      - id: client_verified
        name: that the new certificates are in use
        action: verify-certs
        when: len(steps?.install?.installed ?? []) > 0 && steps.left.control_plane_expired == 0 && vars.restart != "none"
        with: {components: [kube-apiserver]}
        retry: {attempts: 15, delay: 2s}

      - place: after_host
    finally:
      - place: always_after_host

  - name: after run
    hosts: [etcd, masters]
    steps:
      - place: after_run
