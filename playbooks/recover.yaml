# yaml-language-server: $schema=../schema/playbook.schema.json
# Recovers a control plane whose certificates have expired on several masters: the
# API does not answer, and etcd's members reject each other.
#
#   certbook plan recover -i inventory.yaml     show the changes
#   certbook run  recover -i inventory.yaml     make them
#
# The control plane is down already, so all masters are changed at once: first the
# files, then, once those are correct on every master, the processes. While the API
# still answers, use renew, which changes one master at a time.
#
# Afterwards, use the playbook kubelets for workers whose certificates expired in
# the meantime. Exclude a master that no longer exists (--limit '!m3'); more than
# half of etcd's members must be left, counting the lost ones.
#
# A second run changes nothing.
version: 1
name: recover
description: Recover a control plane whose certificates have expired on several masters.

vars:
  renew_before: {default: 30d, type: duration, about: A certificate is due if it expires within this time.}
  force: {default: false, about: Also renew certificates that are not due.}
  names: {default: [all], about: "Renew only these certificates, by kubeadm's names, such as apiserver or admin.conf."}
  missing: {default: generate, about: "What to do about a missing certificate or kubeconfig: generate, skip or fail."}
  config: {default: "", about: "A kubeadm configuration file on each master, in place of the cluster's."}
  validity: {default: 0, type: duration, about: How long certificates are valid; see renew.}
  signer: {default: kubeadm, about: "Who signs: kubeadm or certbook; see renew."}
  add_sans: {default: [], about: Names to add to the API server's certificate; see renew.}
  remove_sans: {default: [], about: Names to remove from it; see renew.}
  backup_root: {default: /var/backups/certbook, about: "Directory for backups on each master, with one subdirectory (0700) per run."}
  keep_backups: {default: 10, about: How many backups to keep on each master.}
  restart: {default: auto, about: "How to restart static pods: auto, container, manifest or none; see renew."}
  restart_all: {default: false, about: Also restart etcd and kube-apiserver if they already serve the renewed certificates; see renew.}
  restart_grace: {default: 5s, type: duration, about: How long a container may take to stop before it is killed; see renew.}
  verify_served: {default: true, about: Prove that the new certificates are in use.}
  kubelet_before: {default: 15d, type: duration, about: The kubelet's own client certificate is due if it expires within this time.}

  exchange:
    default: certbook-requests
    about: Directory on the controller for certificate requests to an external CA. It holds no secrets.

  # root's ~/.kube/config is updated if it exists.
  kubeconfig_users: {default: [], about: Users of each master whose ~/.kube/config gets the renewed admin certificate.}

  renew_kubelet_server:
    default: true
    about: Have the kubelet regenerate its own serving certificate when it is due, which restarts the kubelet. If false, only report it, with what to do.

  auto_recover: {default: false, about: "With --unattended: start without the cluster's lock if all masters are reachable."}
  include_workers: {default: false, about: No effect here; a renewal that starts this playbook may have it.}
  approve_requests: {default: false, about: No effect here; a renewal that starts this playbook may have it.}

plays:
  - name: lock
    hosts: masters
    serial: 1
    on_failure: stop
    steps:
      - include: steps/lock-cluster.yaml

  # Check everything before changing anything.
  - name: survey
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - include: steps/survey-master.yaml

      - include: steps/compare-masters.yaml

      # Changing all masters at once is only right if the control plane is down:
      # expired certificates left etcd without a quorum, or no API server answers
      # (lock-cluster has tried). The warning says why the gates of renew do not
      # apply.
      - id: broken
        action: assert
        with:
          that: ${steps.all_masters.are_down || not steps.all_masters.need_certificates}
          message: the control plane still works with the certificates that have not expired; use 'certbook run renew', which changes one master at a time and keeps the API available
          warning: >-
            ${len(steps.all_masters.expired) > 0
            ? "certificates have expired on " + join(steps.all_masters.expired, ", ")
            + ": the control plane is down already, so all masters are changed at once, and the gates for etcd, API servers and leases do not apply"
            : ""}

      - include: steps/require-same-cas.yaml

  # Certificates signed elsewhere (by an external CA, or for an external etcd):
  # create the requests, collect them on the controller, and stop until all of them
  # are signed.
  - name: requests
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - include: steps/request-external.yaml

  # The files, without a working API. etcd and kube-apiserver reload theirs;
  # nothing is restarted yet.
  - name: files
    hosts: masters
    serial: all
    on_failure: rollback
    steps:
      - include: steps/back-up.yaml

      - include: steps/renew-files.yaml

  # The processes. If this fails, the new files stay: they are correct, and
  # restoring expired ones would not help.
  - name: processes
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - include: steps/restart-kubelet.yaml

      # On all masters at once: a single member has no quorum and does not become
      # healthy.
      - id: etcd
        action: restart-container
        with: {components: [etcd], method: "${vars.restart}", all: "${vars.restart_all}", grace: "${vars.restart_grace}"}
        timeout: 10m

      - id: restart
        action: restart-container
        with:
          components: [kube-apiserver, kube-controller-manager, kube-scheduler]
          others: true      # such as kube-vip
          method: ${vars.restart}
          all: ${vars.restart_all}
          grace: ${vars.restart_grace}
          memory_before: ${vars.renew_before}
        timeout: 20m

      - id: healthy
        action: wait-ready
        when: vars.restart != "none"
        with: {within: 5m}

      - include: steps/prove.yaml

  # Reports what has not recovered with the control plane, each with a fix: workers
  # whose kubelet certificate expired in the meantime, etcd members, pending
  # certificate requests. None of this fails the recovery.
  - name: cluster
    hosts: masters
    serial: 1
    on_failure: continue
    steps:
      - id: cluster
        action: check-cluster
        when: not any(values(hosts), .steps?.cluster?.asked ?? false)
