# yaml-language-server: $schema=../schema/playbook.schema.json
# Renews the certificates of etcd as Kubespray, and KubeKey up to 3, install it: a
# systemd unit, with its files in /etc/ssl/etcd/ssl. They include the API servers'
# client certificate.
#
#   certbook plan systemd-etcd -i inventory.yaml     show the changes
#   certbook run  systemd-etcd -i inventory.yaml     make them
#
# Members that are not masters must be in the group etcd. Each host creates its new
# keys, and a host that has ca-key.pem signs. No private key leaves its host.
#
# etcd and kube-apiserver reload their pairs. They are restarted only for a new
# ca.pem: both installers let the CA end with its certificates, so one that ends
# within a year is signed again with its own key.
#
# A second run changes nothing.
version: 1
name: systemd-etcd
description: Renew a Kubespray or KubeKey etcd, one member at a time, and the API servers' etcd client certificate.

vars:
  renew_before: {default: 30d, type: duration, about: A certificate is due if it expires within this time.}
  force: {default: false, about: Also renew certificates that are not due.}
  validity: {default: 0, type: duration, about: "Validity of a new certificate; 0 keeps the old validity, at least a year. None outlasts the CA."}
  ca_validity: {default: 3650d, type: duration, about: "New validity of etcd's CA if it expires within a year; 0 leaves it alone."}
  restart: {default: auto, about: "How to restart static pods: auto, container, manifest or none; see renew. With none, etcd is not restarted either."}

include_vars: [vars/restarts.yaml, vars/retention.yaml]

plays:
  - name: lock
    hosts: masters
    serial: 1
    on_failure: stop
    steps:
      - include: steps/lock-cluster.yaml

  # Check everything before changing anything.
  - name: survey
    hosts: [masters, etcd]
    may_be_empty: true
    serial: all
    on_failure: stop
    steps:
      - id: etcd_certs
        action: read-etcd-certs
        with: {running: '${vars.restart != "none"}'}

      - id: this_host
        action: renew-etcd-certs
        with:
          find_only: true
          hosts: ${gather("etcd_certs.holder")}
          before: ${vars.renew_before}
          force: ${vars.force}
          validity: ${vars.validity}
          ca_validity: ${vars.ca_validity}

      # Before a renewal it also reports copies of the client certificate in Secrets.
      # It would refuse a damaged pair, which is renewed below.
      - id: preflight
        action: preflight
        when: '"masters" in host.groups && not steps.etcd_certs.down'
        with: {running: '${vars.restart != "none"}', copies: "${len(steps.this_host.due) > 0}"}

  # Each "place" is a hook point, where overlays add steps (docs/customizing.md).
  # A play with only an unused hook point is left out.
  - name: before run
    hosts: [masters, etcd]
    may_be_empty: true
    on_failure: stop
    steps:
      - place: before_run
        with:
          node: ${steps?.preflight?.node ?? ""}
          kubeadm: ${steps?.preflight?.kubeadm ?? ""}
          down: ${steps.etcd_certs.down}
          emergency: ${true in gather("etcd_certs.down")}

  # Hosts with expired certificates come first, and have no gate: the cluster cannot
  # count on them, and may have no quorum before all of them are renewed. Nothing
  # is restarted yet, and nothing rolled back: the old files do not work.
  - name: expired
    hosts: [masters, etcd]
    may_be_empty: true
    serial: 1
    on_failure: stop
    steps:
      - id: backup_expired
        action: backup-dir
        when: steps.etcd_certs.down
        with: {src: "${steps.etcd_certs.dir}", leave_out: [ca-key.pem], dest: "${vars.backup_root}", keep: "${vars.keep_backups}", keep_for: "${vars.keep_for}"}

      - id: renew_expired
        action: renew-etcd-certs
        when: steps.etcd_certs.down
        with:
          hosts: ${gather("etcd_certs.holder")}
          before: ${vars.renew_before}
          force: ${vars.force}
          validity: ${vars.validity}
          ca_validity: ${vars.ca_validity}
        timeout: 30m

  - name: revive
    hosts: [masters, etcd]
    may_be_empty: true
    serial: all
    on_failure: stop
    steps:
      - id: renewed
        action: read-etcd-certs
        when: steps.etcd_certs.member && not steps.etcd_certs.serves && vars.restart != "none"

      # Members that still refuse everybody, as with an expired CA in memory, restart
      # together: a single one would find no quorum.
      - id: revive_etcd
        action: restart-service
        when: not (steps?.renewed?.serves ?? true) && not run.dry
        with: {name: etcd, reads: ["${steps.etcd_certs.holder.file}"], daemon_reload: false}

      - id: revive_other_units
        action: restart-etcd
        when: not (steps?.renewed?.serves ?? true) && not run.dry
        timeout: 15m

      - id: etcd_revived
        action: verify-etcd-certs
        when: steps.etcd_certs.down && vars.restart != "none"
        with: {process: false}

      # A master with other expired certificates cannot start before they are renewed
      # as well, which is reported.
      - id: expiry
        action: check-expiry
        when: '"masters" in host.groups'
        with: {before: "${vars.renew_before}"}

      # The kubelet waits up to five minutes before it starts an API server that has
      # failed again and again. Restarting the kubelet resets that.
      - id: revive_kubelet
        action: restart-service
        when: steps.etcd_certs.down && (steps?.expiry?.control_plane_expired ?? 1) == 0 && vars.restart != "none"
        with: {name: kubelet}

      - id: revive_api
        action: restart-container
        when: (steps?.expiry?.control_plane_expired ?? 1) == 0 && steps.etcd_certs.ca_expired
        with: {components: [kube-apiserver], method: "${vars.restart}", grace: "${vars.restart_grace}", memory_before: 0}
        timeout: 20m

      - id: revived
        action: wait-ready
        when: steps.etcd_certs.down && (steps?.expiry?.control_plane_expired ?? 1) == 0 && vars.restart != "none"
        with: {within: 6m}

  - name: renew
    hosts: [masters, etcd]
    may_be_empty: true
    serial: 1               # never two members at once: etcd needs its quorum
    on_failure: rollback
    steps:
      # The cluster must be able to run without this host; see renew. A plan cannot
      # know that while certificates are expired.
      - id: gate
        action: health-gate
        when: vars.restart != "none" && not (run.dry && true in gather("etcd_certs.down"))
        with: {etcd_unit: true}
        retry: {attempts: 8, delay: 2s, backoff: 2, max_delay: 30s}

      - place: before_host
        with:
          node: ${steps?.preflight?.node ?? ""}
          kubeadm: ${steps?.preflight?.kubeadm ?? ""}

      - id: backup_etcd
        action: backup-dir
        when: len(steps.this_host.due) > 0 && not steps.etcd_certs.down
        with: {src: "${steps.etcd_certs.dir}", leave_out: [ca-key.pem], dest: "${vars.backup_root}", keep: "${vars.keep_backups}", keep_for: "${vars.keep_for}"}

      - id: renew_etcd
        action: renew-etcd-certs
        when: len(steps.this_host.due) > 0 && not steps.etcd_certs.down
        with:
          hosts: ${gather("etcd_certs.holder")}
          before: ${vars.renew_before}
          force: ${vars.force}
          validity: ${vars.validity}
          ca_validity: ${vars.ca_validity}
        timeout: 30m

      # Only if ca.pem is newer than the process.
      - id: restart_etcd
        action: restart-service
        when: steps.etcd_certs.member && vars.restart != "none"
        with: {name: etcd, reads: ["${steps.etcd_certs.holder.file}"], daemon_reload: false}

      # Such as etcd-events.service, which has the same CA.
      - id: restart_other_units
        action: restart-etcd
        when: steps.etcd_certs.member && vars.restart != "none" && not (run.dry && steps.restart_etcd.changed)
        timeout: 15m

      - id: etcd_verified
        name: that the new certificates are in use
        action: verify-etcd-certs
        when: vars.verify_served

      - id: restart
        action: restart-container
        when: (steps?.expiry?.control_plane_expired ?? 1) == 0
        with: {components: [kube-apiserver], method: "${vars.restart}", grace: "${vars.restart_grace}", memory_before: 0}
        timeout: 20m

      - id: healthy_after
        action: wait-ready
        when: (steps?.expiry?.control_plane_expired ?? 1) == 0 && vars.restart != "none"
        with: {within: 3m}

      - id: result
        name: the expiry dates
        action: check-expiry
        when: '"masters" in host.groups'
        with: {before: "${vars.renew_before}", final: true}

      - place: after_host
    finally:
      - place: always_after_host

  - name: after run
    hosts: [masters, etcd]
    may_be_empty: true
    steps:
      - place: after_run
