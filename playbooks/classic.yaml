# yaml-language-server: $schema=../schema/playbook.schema.json
# The usual manual procedure for kubeadm 1.20 and older, step by step and in its
# order, made safe:
#
#   1. check when apiserver.crt expires        6. kubeconfigs for admin, controller-
#   2. cp pki aside                               manager, kubelet and scheduler
#   3. kubeadm alpha certs renew all           7. admin.conf to ~/.kube/config
#   4. check again                            8. restart kubelet
#   5. cp /etc/kubernetes aside                9. restart the control plane's containers
#
# The differences: the backups are verified, the renewal command matches the host's
# kubeadm, a kubeconfig is never truncated, the node's name comes from its
# certificate, only certificates that are due are renewed, etcd is restarted too,
# masters are changed one at a time and only while the cluster can run without them,
# and the new certificates are proven to be in use. The renew playbook does more;
# use it unless you want exactly these steps.
version: 1
name: classic
description: The classic procedure for renewing kubeadm certificates, with safety checks.

include_vars: [vars/retention.yaml]

vars:
  renew_before: {default: 30d, type: duration, about: A certificate is due if it expires within this time.}
  backup_root: {default: /var/backups/certbook, about: "Directory for backups on each host, with one subdirectory (0700) per run."}
  restart: {default: auto, about: "How to restart static pods: auto, container, manifest or none; see renew."}
  kubeconfig_users: {default: [root], about: Users on each control-plane node whose ~/.kube/config gets the renewed admin certificate.}

plays:
  - name: lock
    hosts: masters
    serial: 1
    on_failure: stop
    steps:
      - include: steps/lock-cluster.yaml

  - name: survey
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - id: expiry
        action: check-expiry
        with: {before: "${vars.renew_before}", users: "${vars.kubeconfig_users}"}

      - id: preflight
        action: preflight
        with:
          cluster: false
          running: ${vars.restart != "none"}

      - id: this_master
        action: find-work
        with:
          before: ${vars.renew_before}
          kubelet_before: ${vars.renew_before}
          restart: ${vars.restart}
          restart_all: true

      - include: steps/compare-masters.yaml

      - include: steps/require-quorum.yaml

      - include: steps/require-same-cas.yaml

  # Each "place" is a hook point, where overlays add steps (docs/customizing.md).
  # A play with only an unused hook point is left out.
  - name: before run
    hosts: masters
    on_failure: stop
    steps:
      - place: before_run
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
          down: ${steps.expiry.control_plane_expired > 0}

  # Overlays use this name.
  - name: seed
    hosts: masters
    serial: 1
    on_failure: rollback
    steps:
      - include: steps/gate.yaml

      - place: before_host
        ignore: [backup_kubernetes, backup_pki, user_kubeconfigs]
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
          down: ${steps.expiry.control_plane_expired > 0}

      # One copy of everything before the first change, instead of two partial
      # ones.
      - id: backup_kubernetes
        action: backup-dir
        with:
          src: /etc/kubernetes
          leave_out: [tmp, "**/ca.key", "**/front-proxy-ca.key", "**/sa.key"]
          dest: ${vars.backup_root}
          keep: ${vars.keep_backups}
          keep_for: ${vars.keep_for}

      - id: backup_pki
        action: backup-dir
        when: not (steps.expiry.certificates_dir startsWith "/etc/kubernetes/")
        with:
          src: ${steps.expiry.certificates_dir}
          leave_out: ["**/ca.key", "**/front-proxy-ca.key", "**/sa.key"]
          dest: ${vars.backup_root}
          keep: ${vars.keep_backups}
          keep_for: ${vars.keep_for}

      - id: renew
        action: renew-certs
        with: {before: "${vars.renew_before}", missing: generate}

      - id: expiry_after
        name: the expiry dates
        action: check-expiry
        with: {before: "${vars.renew_before}"}

      # Since kubeadm 1.15 the renewal above includes these, except the kubelet's;
      # a valid kubeconfig is not changed.
      - id: admin_conf
        action: gen-kubeconfig
        with: {name: admin, before: "${vars.renew_before}"}

      - id: controller_manager_conf
        action: gen-kubeconfig
        with: {name: controller-manager, before: "${vars.renew_before}"}

      - id: kubelet_conf
        action: gen-kubeconfig
        with: {name: kubelet, before: "${vars.renew_before}"}

      - id: scheduler_conf
        action: gen-kubeconfig
        with: {name: scheduler, before: "${vars.renew_before}"}

      - id: user_kubeconfigs
        action: copy-file
        with:
          src: /etc/kubernetes/admin.conf
          dest: .kube/config
          users: ${concat(vars.kubeconfig_users, steps?.expiry?.admins ?? [])}
          merge: kubeconfig
          optional: true

      - id: kubelet
        action: restart-service
        when: vars.restart != "none"
        with:
          name: kubelet
          reads: [/etc/kubernetes/kubelet.conf]
          force: ${steps.expiry.control_plane_expired > 0}

      # The kubelet's own serving certificate, which it generates once, for a year.
      - id: kubelet_server
        action: renew-kubelet-server
        when: vars.restart != "none"
        with: {before: "${vars.renew_before}"}

      - id: restart
        action: restart-container
        with:
          components: [etcd, kube-apiserver, kube-controller-manager, kube-scheduler]
          others: true      # such as kube-vip
          method: ${vars.restart}
          all: true
          memory_before: ${vars.renew_before}
        timeout: 20m

      # The same proof as in renew: the control plane is healthy and uses the new
      # certificates.
      - id: healthy
        action: wait-ready
        when: vars.restart != "none"
        with: {within: 3m}

      - id: verify
        name: that the new certificates are valid and in use
        action: verify-certs
        when: vars.restart != "none"
        retry: {attempts: 15, delay: 2s}

      - id: result
        name: that the new certificates are valid
        action: check-expiry
        with: {before: "${vars.renew_before}", users: "${vars.kubeconfig_users}", final: true}

      - id: renewed_good
        name: that the new certificates are valid
        action: assert
        with:
          that: >-
            ${let old = map(steps.expiry.certificates, .sha256);
            none(steps.result.certificates, .state in ["expired", "not-yet-valid"] && .renewable && .sha256 not in old)}
          message: a certificate renewed by this run is not valid; 'certbook check' shows which one

      - place: after_host
    finally:
      - place: always_after_host

  - name: after run
    hosts: masters
    steps:
      - place: after_run
