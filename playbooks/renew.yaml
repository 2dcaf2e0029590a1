# yaml-language-server: $schema=../schema/playbook.schema.json
# Renews the certificates of a kubeadm control plane.
#
#   certbook plan  -i inventory.yaml     show the changes on each node
#   certbook run   -i inventory.yaml     make them
#
# For a shorter playbook, read 'certbook playbooks classic'.
#
# Seven steps do the work:
#
#      id                 action             in steps/             main variables
#   1  expiry             check-expiry       survey-master.yaml    renew_before
#   2  backup_kubernetes  backup-dir         back-up.yaml          backup_root, keep_backups
#   3  renew              renew-certs        renew-files.yaml      force, names, validity
#   4  kubelet_conf       gen-kubeconfig     renew-files.yaml      kubelet_before
#   5  root_kubeconfig    copy-file          renew-files.yaml
#   6  kubelet            restart-service    restart-kubelet.yaml  restart
#   7  restart            restart-container  restart-master.yaml   restart, restart_grace
#
# The other steps can be skipped at a first reading:
#
#   guards          cluster_lock, preflight, this_master, all_masters, quorum,
#                   same_cas, gate, healthy_before
#   verification    healthy_after, verify, result, renewed_good
#   an external CA  requests, signed, install
#   new SANs        check_sans, verify_sans, publish_sans
#   other files     backup_pki, user_kubeconfigs, kubelet_pair, kubelet_server
#
# Step 1 runs on all control-plane nodes first; if one is not ready, nothing changes.
# Steps 2 to 7 run on one node at a time. If a step fails, that node is rolled
# back and the run ends. A second run changes nothing.
#
# docs/reference/variables.md lists the variables. An overlay is easier to upgrade than a copy
# of this file, but both are supported. 'certbook playbooks' lists examples of overlays.
version: 1
name: renew
description: Renew the certificates that are due, one control-plane node at a time, and verify that the new ones are in use.

plays:
  - name: lock
    hosts: masters
    serial: 1
    on_failure: stop
    steps:
      - include: steps/lock-cluster.yaml      # Keep other runs out: lock-cluster

  # Check everything before changing anything.
  - name: survey
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - include: steps/survey-master.yaml     # Find out what is due: check-expiry, preflight, check-sans, find-work

      - include: steps/compare-masters.yaml   # Compare the nodes: compare-masters

      - include: steps/require-quorum.yaml    # Stop if etcd has no quorum: assert

      - include: steps/require-same-cas.yaml  # Stop if the CAs differ: assert

  # Certificates signed elsewhere (by an external CA, or for an external etcd):
  # create the CSRs, collect them on the controller, and stop until all of them
  # are signed.
  - name: requests
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - include: steps/request-external.yaml  # Create CSRs, and stop until they are signed: request-certs, assert

  # Each "place" is a hook point, where overlays add steps (docs/customizing.md).
  # A play with only an unused hook point is left out.
  - name: before run
    hosts: masters
    on_failure: stop
    steps:
      - place: before_run
        with:
          node: ${steps?.preflight?.node ?? ""}
          kubeadm: ${steps?.preflight?.kubeadm ?? ""}
          down: ${(steps?.expiry?.control_plane_expired ?? 0) > 0}

  - name: renew
    hosts: masters
    serial: 1               # never two nodes at once: etcd needs its quorum
    on_failure: rollback
    steps:
      - include: steps/gate.yaml              # Check that the cluster can tolerate losing this node: health-gate

      - include: steps/await-health.yaml      # Wait until this node is healthy: wait-ready

      - place: before_host
        ignore: [root_kubeconfig, user_kubeconfigs]
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
          down: ${steps.expiry.control_plane_expired > 0}

      - include: steps/back-up.yaml           # Back up /etc/kubernetes: backup-dir

      - include: steps/renew-files.yaml       # Renew certificates and kubeconfigs: renew-certs, install-certs, gen-kubeconfig, copy-file

      - include: steps/restart-kubelet.yaml   # Have the kubelet use new certificates: renew-kubelet-server, restart-service

      - include: steps/restart-master.yaml    # Restart static pods that use old certificates: restart-container, wait-ready

      - include: steps/prove.yaml             # Verify the result: verify-certs, verify-sans, publish-sans, check-expiry, assert

      - place: after_host
    finally:
      - place: always_after_host

  - name: after run
    hosts: masters
    steps:
      - place: after_run

include_vars: [vars/renewal.yaml, vars/restarts.yaml, vars/retention.yaml]

vars:
  include_workers: {default: false, about: "After the control plane, check the workers group and renew its kubelet serving certificates in batches."}
  approve_requests: {default: false, about: "Approve kubelet serving CSRs (serverTLSBootstrap) that exactly match their node."}

  other_certificates: {default: [], about: "Certificates of your own services, such as haproxy; see docs/other-certificates.md."}

  auto_recover: {default: false, about: "With --unattended: run the recover playbook if expired certificates keep the control plane down, and all its nodes are reachable."}
