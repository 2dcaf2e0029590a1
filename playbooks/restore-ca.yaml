# yaml-language-server: $schema=../schema/playbook.schema.json
# Restores a CA, or the key for service accounts, on masters where it is missing,
# damaged or different.
#
#   certbook plan restore-ca -i inventory.yaml --set from=m1    show the changes
#   certbook run  restore-ca -i inventory.yaml --set from=m1    make them
#   certbook run  restore-ca                                    on a single master
#
# One master at a time gets the certificates and keys of m1, new certificates in
# place of those that another CA has signed, and restarts. Keys pass through the
# controller's memory only. Without from, the masters must agree on the key; a
# certificate that none of them has is taken from a copy, or signed again. A master
# that has missed a rotation gets the keys of those that have made it. Masters that
# are down because of expired or lost files are changed first, and all at once.
#
# A second run changes nothing.
version: 1
name: restore-ca
description: Restore a CA or sa.key that is missing, damaged or different on a control-plane node.

vars:
  cas: {default: [ca, etcd-ca, front-proxy-ca, sa], about: What to restore; sa is sa.key and sa.pub.}
  ca_validity: {default: 3650d, type: duration, about: Validity of a lost CA certificate when it is reissued.}
  revoked: {default: false, about: "Accept the node in from even if a rotation has revoked its key, which then signs again."}
  copy_keys: {default: false, about: Also copy the private keys to control-plane nodes that neither have nor read them.}

include_vars: [vars/source-of-cas.yaml, vars/renewal.yaml, vars/restarts.yaml, vars/retention.yaml]

plays:
  - name: lock
    hosts: masters
    serial: 1
    on_failure: stop
    steps:
      - include: steps/lock-cluster.yaml

  # Check everything before changing anything.
  - name: choose
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - include: steps/read-cas.yaml

      - id: chosen
        action: choose-cas
        once: true
        with:
          found: ${gather("own_cas.cas")}
          names: ${vars.cas}
          from: ${vars.from}
          minority: ${vars.minority}
          revoked: ${vars.revoked}
          copy_keys: ${vars.copy_keys}
          adopt: ${vars.adopt}
          validity: ${vars.ca_validity}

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
          down: ${host.name not in steps.chosen.working}
          emergency: ${steps.chosen.down}

  - name: source
    hosts: masters
    serial: all
    on_failure: rollback
    steps:
      # A file that no master has any more is restored on one, so that all get the same.
      - id: ca_source
        action: install-cas
        with: {cas: "${filter(steps.chosen.cas, .from == host.name)}"}

  # The masters that are down come first, because the cluster may not be able to spare
  # another. Each gets all its files, and only then starts. They are changed at once,
  # since a single member of etcd may find no quorum. If this fails, the new files
  # stay: restoring lost or expired ones would not help.
  - name: revive
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - place: before_host
        with:
          node: ${steps.machine.node}
          kubeadm: ${steps.machine.kubeadm}
          down: true

      - id: revive_files
        action: install-cas
        when: steps.chosen.down || (steps?.own_cas?.down ?? false)
        with: {cas: "${filter(steps.chosen.cas, .from != host.name)}"}

      - {include: steps/revive.yaml, as: revive, when: not steps.revive_files.skipped}

      - place: after_host
    finally:
      - place: always_after_host

  # The masters that still work get their CAs one at a time.
  - name: restore
    hosts: masters
    serial: 1
    on_failure: rollback
    steps:
      - id: ca_gate
        action: health-gate
        when: host.name in steps.chosen.working && vars.restart != "none"
        retry: {attempts: 8, delay: 2s, backoff: 2, max_delay: 30s}

      - place: before_host
        with:
          node: ${steps.machine.node}
          kubeadm: ${steps.machine.kubeadm}
          down: ${host.name not in steps.chosen.working}

      - id: ca_files
        action: install-cas
        when: not steps.chosen.down
        with: {cas: "${filter(steps.chosen.cas, .from != host.name)}"}

      - {include: steps/adopt-cas.yaml, as: ca, when: steps.revive_files.skipped && (steps.ca_source.changed || steps.ca_files.changed)}

      - place: after_host
    finally:
      - place: always_after_host

  # The rest is the playbook renew: it does what is left on any master, and has
  # the proofs.
  - name: survey
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - include: steps/survey-master.yaml

      - include: steps/compare-masters.yaml

      - include: steps/require-quorum.yaml

      - include: steps/request-external.yaml

  - name: renew
    hosts: masters
    serial: 1               # never two masters at once: etcd needs its quorum
    on_failure: rollback
    steps:
      - include: steps/gate.yaml

      - include: steps/await-health.yaml

      - place: before_host
        ignore: [root_kubeconfig, user_kubeconfigs]
        with:
          node: ${steps.machine.node}
          kubeadm: ${steps.machine.kubeadm}
          down: ${steps.expiry.control_plane_expired > 0}

      - include: steps/back-up.yaml

      - include: steps/renew-files.yaml

      - include: steps/restart-kubelet.yaml

      - include: steps/restart-master.yaml

      - include: steps/prove.yaml

      - place: after_host
    finally:
      - place: always_after_host

  - name: after run
    hosts: masters
    steps:
      - place: after_run
