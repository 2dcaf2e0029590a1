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
description: Recover a control plane whose certificates have expired on several nodes.

include_vars: [vars/renewal.yaml, vars/restarts.yaml, vars/retention.yaml]

vars:
  auto_recover: {default: false, about: "With --unattended: start without the cluster's lock if all control-plane nodes are reachable."}
  include_workers: {default: false, about: No effect here; accepted because renew can start this playbook.}
  approve_requests: {default: false, about: No effect here; accepted because renew can start this playbook.}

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
      # (lock-cluster has tried). So the gates of renew do not apply.
      - id: broken
        action: assert
        with:
          that: ${steps.all_masters.are_down || not steps.all_masters.need_certificates}
          message: the control plane still works with the certificates that have not expired; use 'certbook run renew', which changes one master at a time and keeps the API available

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

  # Each "place" is a hook point, where overlays add steps (docs/customizing.md).
  # A play with only an unused hook point is left out.
  #
  # In an emergency, the steps before the run and before a host are skipped: a
  # window, an approval or a drain would only keep the control plane down.
  - name: before run
    hosts: masters
    on_failure: stop
    steps:
      - place: before_run
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
          down: true
          emergency: true

  # The files, without a working API. etcd and kube-apiserver reload theirs;
  # nothing is restarted yet.
  - name: files
    hosts: masters
    serial: all
    on_failure: rollback
    steps:
      - place: before_host
        ignore: [root_kubeconfig, user_kubeconfigs]
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
          down: true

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
      # healthy. If the inventory has only one master of several, the run does its
      # part, and ends as soon as etcd misses the others.
      - id: etcd
        action: restart-container
        with:
          components: [etcd]
          method: ${vars.restart}
          all: ${vars.restart_all}
          grace: ${vars.restart_grace}
          alone: ${count(values(hosts), "masters" in .groups) == 1}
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
          alone: ${count(values(hosts), "masters" in .groups) == 1}
        timeout: 20m

      - id: own_member
        action: wait-ready
        when: vars.restart != "none" && not (steps?.etcd?.skipped ?? true) && count(values(hosts), "masters" in .groups) == 1
        with: {components: [etcd], within: 5m, alone: true}

      - id: healthy
        action: wait-ready
        when: vars.restart != "none" && not (steps?.own_member?.misses_others ?? false)
        with: {within: 5m}

      # Without a quorum, no API server runs that could prove anything.
      - {include: steps/prove.yaml, when: 'not (steps?.own_member?.misses_others ?? false)'}

      - place: after_host
    finally:
      - place: always_after_host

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
        when: true not in gather("cluster.asked") && not (steps?.own_member?.misses_others ?? false)

  - name: after run
    hosts: masters
    steps:
      - place: after_run
