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

vars:
  renew_before: {default: 30d, type: duration, about: A certificate is due if it expires within this time.}
  force: {default: false, about: Also renew certificates that are not due.}
  names: {default: [all], about: "Renew only these certificates, by kubeadm's names, such as apiserver or admin.conf."}
  missing: {default: generate, about: "What to do about a missing certificate or kubeconfig: generate, skip or fail."}
  config: {default: "", about: "A kubeadm configuration file on each master, in place of the cluster's."}
  validity: {default: 0, type: duration, about: "How long certificates are valid, such as 1825d; others are renewed now. With 0, kubeadm decides."}
  signer: {default: kubeadm, about: "Who signs: kubeadm, or certbook, which needs only openssl on the masters."}
  add_sans: {default: [], about: Names and addresses to add to the API server's certificate.}
  remove_sans: {default: [], about: "Names and addresses to remove from it, unless they are in use."}
  backup_root: {default: /var/backups/certbook, about: "Directory for backups on each master, with one subdirectory (0700) per run."}
  keep_backups: {default: 10, about: How many backups to keep on each master.}

  #   auto       container if docker, crictl or ctr is available, otherwise manifest
  #   container  stop the container; the kubelet starts a new one
  #   manifest   move the manifest out and back; slower, but drains connections
  #   none       restart nothing (until you do, the old certificates stay in use)
  restart: {default: auto, about: "How to restart static pods: auto, container, manifest or none."}

  # etcd loads a renewed certificate at the next handshake. kube-apiserver (1.26.2
  # and later) serves it within a second, and uses its new client certificate for
  # kubelets within five minutes. They are not restarted; the proof is that they
  # serve the new certificate. An API server is restarted anyway if a certificate
  # that it holds only in memory would expire before the next renewal.
  restart_all: {default: false, about: "Always restart etcd and kube-apiserver, one master at a time."}

  # In this time an API server finishes its requests; after that it only waits for
  # watches, which clients resume elsewhere. The kubelet would give it 30s, but if
  # it is down for more than 10s, kube-controller-manager and kube-scheduler lose
  # their leases, exit, and restart with a growing backoff. (docs/lab.md has the
  # figures.)
  restart_grace: {default: 5s, type: duration, about: How long a container may take to stop before it is killed.}

  exchange:
    default: certbook-requests
    about: Directory on the controller for certificate requests to an external CA. It holds no secrets.

  # Checked by TLS handshakes and process start times. Leave this enabled unless
  # restart is none.
  verify_served: {default: true, about: Prove that the new certificates are in use.}

  # root's ~/.kube/config is updated if it exists.
  kubeconfig_users: {default: [], about: Users of each master whose ~/.kube/config gets the renewed admin certificate.}

  # The kubelet normally renews this certificate long before. If less than this is
  # left, that has failed, and it is renewed here.
  kubelet_before: {default: 15d, type: duration, about: The kubelet's own client certificate is due if it expires within this time.}

  renew_kubelet_server:
    default: true
    about: Have the kubelet regenerate its own serving certificate when it is due, which restarts the kubelet. If false, only report it, with what to do.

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

  - name: renew
    hosts: masters
    serial: 1               # never two masters at once: etcd needs its quorum
    on_failure: rollback
    steps:
      - include: steps/gate.yaml

      - include: steps/await-health.yaml

      - include: steps/back-up.yaml

      - include: steps/renew-files.yaml

      - include: steps/restart-kubelet.yaml

      - include: steps/restart-master.yaml

      - include: steps/prove.yaml
