# yaml-language-server: $schema=../schema/playbook.schema.json
# Gives the CAs of a cluster new keys, which revokes all that the old ones have signed.
#
#   certbook run rotate-ca -i inventory.yaml                    stages 1 and 2
#   certbook run rotate-ca -i inventory.yaml --set stage=drop   stage 3
#   certbook run rotate-ca -i inventory.yaml --set stage=back   instead: back out
#
#   1 trust   everybody trusts the old and the new CA
#   2 sign    the new one signs, and has issued all certificates again
#   3 drop    nobody trusts the old one
#
# The inventory needs every node in the group masters or workers, and the hosts of
# an external etcd in the group etcd. A run reads the stage from the hosts, and makes
# up for what any of them lacks of an earlier one. Hosts may differ by one stage, so
# a run may end anywhere.
version: 1
name: rotate-ca
description: Rotate the CA keys, in stages that may be days apart.

vars:
  stage: {default: sign, about: "The target stage: trust, sign or drop; back returns to the old CAs."}
  cas: {default: [ca, etcd-ca, front-proxy-ca], about: The CAs to rotate.}
  ca_validity: {default: 3650d, type: duration, about: How long the new CAs are valid.}
  roll_namespaces: {default: [kube-system], about: Namespaces whose workloads are rolled to read the CAs again. Other pods stop the run.}
  update_copies: {default: [], about: "Secrets and ConfigMaps, as NAMESPACE/NAME, whose copies of the CAs are updated. Their pods are rolled."}
  leave_out: {default: [], about: "What may stay behind: workers by node name, pods, Secrets and ConfigMaps as NAMESPACE/NAME or NAMESPACE/*, and files."}

  restart: {default: auto, about: "How to restart static pods: auto, container, manifest or none. With none, each run performs one stage, and you restart them."}
  kubeconfig_users: {default: [], about: Users besides root and the administrators whose ~/.kube/config on a control-plane node is updated.}

include_vars: [vars/restarts.yaml, vars/retention.yaml]

plays:
  - name: lock
    hosts: masters
    serial: 1
    on_failure: stop
    steps:
      - include: steps/lock-cluster.yaml

  # require-nodes decides whether the run can do without a worker that fails.
  - name: survey workers
    hosts: [workers, "!masters"]
    may_be_empty: true
    serial: all
    on_failure: continue
    steps:
      - id: worker_expiry
        action: check-expiry
        with: {before: 1h}

      - id: worker
        action: preflight
        with: {cluster: false, running: '${vars.restart != "none"}'}

  # Check everything before changing anything.
  - name: survey
    hosts: [masters, etcd]
    may_be_empty: true
    serial: all
    on_failure: stop
    steps:
      - include: steps/survey-for-keys.yaml

      - id: course
        action: plan-rotation
        once: true
        with:
          found: ${gather("own_cas.cas")}
          names: ${vars.cas}
          stage: ${vars.stage}
          stepwise: ${vars.restart == "none"}

      - id: only_cas
        action: assert
        with:
          that: ${not ("sa" in vars.cas)}
          message: sa is no CA; 'certbook run rotate-sa-key' replaces it

      # As the step restarted, for etcd as a systemd unit.
      - id: etcd_restarted
        action: verify-etcd-certs
        when: vars.restart == "none" && vars.verify_served && (steps?.own_cas?.etcd_dir ?? "") != ""
        with: {within: 10s}

      # Only a master can ask the cluster.
      - id: trust_nodes
        action: require-nodes
        once: true
        when: '"masters" in host.groups'
        with:
          servers: ${gather_by_host("machine.node")}
          workers: ${gather_by_host("worker.node")}
          etcd: ${count(gather("own_cas.etcd_member"))}
          names: ${steps.course.names}
          stage: ${vars.stage}
          leave_out: ${vars.leave_out}

      - id: pods_ahead
        action: roll-pods
        once: true
        when: steps.course.sign && "masters" in host.groups && any(steps.course.rotations, .target == "")
        with: {rotated: "${steps.course.names}", namespaces: "${vars.roll_namespaces}", leave_out: "${vars.leave_out}", ahead: true}

      - id: copies_ahead
        action: find-copies
        once: true
        when: '"masters" in host.groups'
        with:
          rotations: ${steps.course.rotations}
          stages: ${steps.course.stages}
          update: ${vars.update_copies}
          leave_out: ${vars.leave_out}
          ahead: true

  # Each "place" is a hook point, where overlays add steps (docs/customizing.md).
  # A play with only an unused hook point is left out.
  - name: before run
    hosts: [masters, etcd, workers]
    may_be_empty: true
    on_failure: stop
    steps:
      - place: before_run
        with:
          node: ${steps?.machine?.node ?? steps?.worker?.node ?? ""}
          kubeadm: ${steps?.machine?.kubeadm ?? steps?.worker?.kubeadm ?? ""}
          stage: ${vars.stage}

  - name: keys
    hosts: [masters, etcd]
    may_be_empty: true
    serial: all
    on_failure: stop
    steps:
      - id: new_keys
        action: make-keys
        with: {rotations: "${steps.course.rotations}", validity: "${vars.ca_validity}"}

  - name: trust
    hosts: [etcd, masters]
    may_be_empty: true
    vars: {play_stage: trust}
    serial: 1               # never two at once: etcd needs its quorum
    on_failure: rollback
    steps:
      - {include: steps/stage-on-master.yaml, as: trust, when: vars.play_stage in steps.course.stages}

      - place: after_host
    finally:
      - place: always_after_host

  - name: trust on workers
    hosts: [workers, "!masters"]
    may_be_empty: true
    vars: {play_stage: trust}
    serial: all
    on_failure: isolate     # workers do not depend on each other
    steps:
      - {include: steps/stage-on-worker.yaml, as: trust_worker, when: vars.play_stage in steps.course.stages}

      - place: after_host
    finally:
      - place: always_after_host

  # Pods read the CAs at startup, so their age proves that they have the new ones.
  - name: trust in the cluster
    hosts: masters
    vars: {play_stage: trust}
    serial: all
    on_failure: stop
    steps:
      # With restart: none, a run makes one stage. So if it goes on to sign, the user
      # has restarted the masters since the stage trust.
      - id: trust_published
        action: publish-rotation
        once: true
        when: >-
          let old_key_is_trusted = steps.course.open;
          let masters_are_restarted = vars.restart != "none" || steps.course.sign;
          old_key_is_trusted && masters_are_restarted
        with: {rotations: "${steps.course.rotations}", stage: trust}

      - {include: steps/stage-in-copies.yaml, as: trust}

      - id: trust_pods
        action: roll-pods
        once: true
        when: steps.course.open && vars.stage != "back"
        with:
          rotated: ${steps.course.names}
          namespaces: '${vars.restart == "none" ? [] : vars.roll_namespaces}'
          leave_out: ${vars.leave_out}
          require: ${steps.course.sign}
        timeout: 7d

      # The next stage does not begin while a node has not proven this one.
      - id: sign_nodes
        action: require-nodes
        once: true
        when: steps.course.sign
        with:
          servers: ${gather_by_host("machine.node")}
          workers: ${gather_by_host("worker.node")}
          proofs: ${gather_by_host("trust_worker_heard.status")}
          etcd: ${count(gather("own_cas.etcd_member"))}
          names: ${steps.course.names}
          stage: ${vars.stage}
          leave_out: ${vars.leave_out}

  # A kubelet may have its own copy of the CA, which the stage trust has not changed.
  - name: trust of the kubelets
    hosts: [masters, workers]
    may_be_empty: true
    serial: all
    on_failure: stop
    steps:
      - id: kubelet_trust
        action: require-kubelet-trust
        when: steps.course.sign && steps.course.open
        with: {rotations: "${steps.course.rotations}", leave_out: "${vars.leave_out}"}

  - name: sign
    hosts: [etcd, masters]
    may_be_empty: true
    vars: {play_stage: sign}
    serial: 1
    on_failure: rollback
    steps:
      - {include: steps/stage-on-master.yaml, as: sign, when: vars.play_stage in steps.course.stages}

      - place: after_host

      # These copies are a convenience, so a problem in a home directory is only reported.
      - id: root_kubeconfig
        action: copy-file
        when: steps.course.sign && "masters" in host.groups
        with:
          src: /etc/kubernetes/admin.conf
          dest: .kube/config
          users: ${concat(["root"], steps?.expiry?.admins ?? [])}
          merge: kubeconfig
          optional: true
          create: false

      - id: user_kubeconfigs
        action: copy-file
        when: steps.course.sign && "masters" in host.groups && len(vars.kubeconfig_users) > 0
        with: {src: /etc/kubernetes/admin.conf, dest: .kube/config, users: "${vars.kubeconfig_users}", merge: kubeconfig, optional: true}
    finally:
      - place: always_after_host

  - name: sign on workers
    hosts: [workers, "!masters"]
    may_be_empty: true
    vars: {play_stage: sign}
    serial: all
    on_failure: isolate
    steps:
      - {include: steps/stage-on-worker.yaml, as: sign_worker, when: vars.play_stage in steps.course.stages}

      - place: after_host
    finally:
      - place: always_after_host

  - name: before the drop
    hosts: masters
    vars: {play_stage: sign}
    serial: all
    on_failure: stop
    steps:
      - {include: steps/stage-in-copies.yaml, as: sign}

      - id: outsiders
        action: find-outsiders
        once: true
        when: steps.course.sign && not steps.course.drop && vars.stage != "back"
        with: {names: "${steps.course.names}"}

      - id: drop_nodes
        action: require-nodes
        once: true
        when: steps.course.drop
        with:
          servers: ${gather_by_host("machine.node")}
          workers: ${gather_by_host("worker.node")}
          proofs: ${gather_by_host("sign_worker_heard.status")}
          etcd: ${count(gather("own_cas.etcd_member"))}
          names: ${steps.course.names}
          stage: ${vars.stage}
          leave_out: ${vars.leave_out}

      # The old CAs are not dropped while a certificate or a file still depends on them.
      - id: nothing_left
        action: require-nothing-left
        once: true
        when: steps.course.drop
        with:
          certificates: ${gather("sign_leaves.others", "sign_worker_leaves.others")}
          old_key_files: ${gather("sign_files.old_key_files", "sign_worker_files.old_key_files")}
          leave_out: ${vars.leave_out}

  - name: drop
    hosts: [etcd, masters]
    may_be_empty: true
    vars: {play_stage: drop}
    serial: 1
    on_failure: rollback
    steps:
      - {include: steps/stage-on-master.yaml, as: drop, when: vars.play_stage in steps.course.stages}

      - place: after_host

      # The stage sign has given these copies both CAs.
      - id: drop_kubeconfigs
        action: copy-file
        when: steps.course.drop && "masters" in host.groups
        with:
          src: /etc/kubernetes/admin.conf
          dest: .kube/config
          users: ${concat(["root"], steps?.expiry?.admins ?? [], vars.kubeconfig_users)}
          merge: kubeconfig
          optional: true
          create: false
    finally:
      - place: always_after_host

  - name: drop on workers
    hosts: [workers, "!masters"]
    may_be_empty: true
    vars: {play_stage: drop}
    serial: all
    on_failure: isolate
    steps:
      - {include: steps/stage-on-worker.yaml, as: drop_worker, when: vars.play_stage in steps.course.stages}

      - place: after_host
    finally:
      - place: always_after_host

  - name: finish
    hosts: [masters, etcd]
    may_be_empty: true
    vars: {play_stage: drop}
    serial: all
    on_failure: stop
    steps:
      - id: drop_published
        action: publish-rotation
        once: true
        when: steps.course.drop && "masters" in host.groups
        with:
          rotations: ${steps.course.rotations}
          stage: drop
          before_restart: >-
            ${let user_restarts = vars.restart == "none";
            let this_run_drops_old_key = steps.course.open;
            user_restarts && this_run_drops_old_key}

      - {include: steps/stage-in-copies.yaml, as: drop}

      - id: drop_pods
        action: roll-pods
        once: true
        when: steps.course.drop && "masters" in host.groups
        with: {rotated: "${steps.course.names}", namespaces: '${vars.restart == "none" ? [] : vars.roll_namespaces}', leave_out: "${vars.leave_out}"}
        timeout: 7d
        on_error: warn

      - id: copies_left
        action: find-copies
        once: true
        when: '"masters" in host.groups'
        with: {rotations: "${steps.course.rotations}", stages: "${steps.course.stages}", update: "${vars.update_copies}"}
        on_error: warn

      # The kept keys tell the next run that a back-out is not over.
      - id: forget
        action: forget-keys
        when: steps.course.drop && not (steps?.drop_published?.awaits_restart ?? false)
        with: {names: "${steps.course.names}"}

      - id: result
        action: check-expiry
        with: {final: true}

  - name: after run
    hosts: [masters, etcd, workers]
    may_be_empty: true
    steps:
      - place: after_run
