# yaml-language-server: $schema=../schema/playbook.schema.json
# Renews the certificates of a kubeadm control plane.
#
#   certbook plan  -i inventory.yaml     show the changes, by master
#   certbook run   -i inventory.yaml     make them
#
# All masters are checked first; if one is not ready, nothing is changed anywhere.
# Then, one master at a time: back up, renew what is due, restart what still uses an
# old certificate, and prove that the new ones are in use. If a step fails, that
# master is rolled back and the run ends; the remaining masters are not touched.
#
# A second run changes nothing. To change a step for your site, write an overlay
# (certbook playbooks examples); do not copy this file.
version: 1
name: renew
description: Renew the certificates that are due, one master at a time, and prove that the new ones are in use.

include_vars: [vars/renewal.yaml, vars/restarts.yaml]

vars:
  include_workers: {default: false, about: "After the masters, check the group workers, and renew the serving certificates of their kubelets in batches."}
  approve_requests: {default: false, about: "Approve the requests of kubelets with serverTLSBootstrap that are exactly their node's."}

  other_certificates: {default: [], about: "Certificates of your own services, such as haproxy; see docs/other-certificates.md."}

  auto_recover: {default: false, about: "With --unattended: run the playbook recover if expired certificates keep the control plane down, and all masters are reachable."}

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

      - include: steps/require-quorum.yaml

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

  # Overlays insert steps at the places (docs/customizing.md). A play that has
  # only a place is left out if none does.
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
    serial: 1               # never two masters at once: etcd needs its quorum
    on_failure: rollback
    steps:
      - include: steps/gate.yaml

      - include: steps/await-health.yaml

      - place: before_host
        ignore: [root_kubeconfig, user_kubeconfigs]
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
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
