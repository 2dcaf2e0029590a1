# yaml-language-server: $schema=../schema/playbook.schema.json
# Replaces the key that signs the tokens of service accounts, which revokes all tokens.
#
#   certbook run rotate-sa-key -i inventory.yaml                    stages 1 and 2
#   certbook run rotate-sa-key -i inventory.yaml --set stage=drop   stage 3
#   certbook run rotate-sa-key -i inventory.yaml --set stage=back   instead: back out
#
#   1 trust   the API servers accept tokens of the old and the new key
#   2 sign    the new one signs, and pods are rolled to get its tokens
#   3 drop    tokens of the old one are refused
#
# The inventory needs every master. A run reads the stage from them, and makes up
# for what any of them lacks of an earlier one.
version: 1
name: rotate-sa-key
description: Rotate the service account key, in stages that may be days apart.

vars:
  stage: {default: sign, about: "The target stage: trust, sign or drop; back returns to the old key."}
  roll_namespaces: {default: [kube-system], about: Namespaces whose workloads are rolled to get new tokens. Other pods stop the drop stage.}
  leave_out: {default: [], about: "What may stay behind: pods as NAMESPACE/POD, NAMESPACE/* or the name of their node, and files that have the old key."}

  restart: {default: auto, about: "How to restart static pods: auto, container, manifest or none. With none, each run performs one stage, and you restart them."}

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
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - include: steps/survey-for-keys.yaml

      # Services with a fixed set of keys need the new one before it signs.
      - id: issuer
        action: check-issuer
        once: true
        with:
          found: ${gather("own_cas.cas")}
          stage: ${vars.stage}

      - id: course
        action: plan-rotation
        once: true
        with:
          found: ${gather("own_cas.cas")}
          names: [sa]
          stage: ${vars.stage}
          stepwise: ${vars.restart == "none" || steps.issuer.pause}

      - id: all_masters
        action: require-nodes
        once: true
        with: {nodes: '${gather("machine.node")}', names: [sa]}

  # Each "place" is a hook point, where overlays add steps (docs/customizing.md).
  # A play with only an unused hook point is left out.
  - name: before run
    hosts: masters
    on_failure: stop
    steps:
      - place: before_run
        with:
          node: ${steps.machine.node}
          kubeadm: ${steps.machine.kubeadm}
          stage: ${vars.stage}

  - name: keys
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - id: new_keys
        action: make-keys
        with: {rotations: "${steps.course.rotations}"}

  - name: trust
    hosts: masters
    vars: {play_stage: trust}
    serial: 1               # never two at once: etcd needs its quorum
    on_failure: rollback
    steps:
      - {include: steps/stage-on-master.yaml, as: trust, when: vars.play_stage in steps.course.stages}

      - place: after_host
    finally:
      - place: always_after_host

  - name: sign
    hosts: masters
    vars: {play_stage: sign}
    serial: 1
    on_failure: rollback
    steps:
      - {include: steps/stage-on-master.yaml, as: sign, when: vars.play_stage in steps.course.stages}

      - place: after_host
    finally:
      - place: always_after_host

  # A pod gets its first token when it is created, so its age proves which key has
  # signed that.
  - name: tokens
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - id: sign_published
        action: publish-rotation
        once: true
        when: steps.course.open && steps.course.sign && (vars.restart != "none" || steps.course.drop)
        with: {rotations: "${steps.course.rotations}", stage: sign}

      - id: pods
        action: roll-pods
        once: true
        when: steps.course.open && steps.course.sign
        with:
          rotated: [sa]
          namespaces: '${vars.restart == "none" ? [] : vars.roll_namespaces}'
          leave_out: ${vars.leave_out}
          require: ${steps.course.drop}
        timeout: 7d

      - id: outsiders
        action: find-outsiders
        once: true
        when: steps.course.sign && not steps.course.drop && vars.stage != "back"
        with: {names: [sa]}

      - id: nothing_left
        action: require-nothing-left
        once: true
        when: steps.course.drop
        with:
          old_key_files: ${gather("sign_files.old_key_files")}
          leave_out: ${vars.leave_out}

  - name: drop
    hosts: masters
    vars: {play_stage: drop}
    serial: 1
    on_failure: rollback
    steps:
      - {include: steps/stage-on-master.yaml, as: drop, when: vars.play_stage in steps.course.stages}

      # Its controllers may have got their tokens from a master that still had the old key.
      - id: controllers
        action: restart-container
        when: steps.course.drop && steps.course.open
        with: {components: [kube-controller-manager], force: true, method: "${vars.restart}"}

      - place: after_host
    finally:
      - place: always_after_host

  - name: finish
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - id: drop_published
        action: publish-rotation
        once: true
        when: steps.course.drop
        with: {rotations: "${steps.course.rotations}", stage: drop}

      - id: forget
        action: forget-keys
        when: steps.course.drop
        with: {names: [sa]}

      - id: result
        action: check-expiry
        with: {final: true}

  - name: after run
    hosts: masters
    steps:
      - place: after_run
