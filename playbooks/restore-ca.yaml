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
# certificate that none of them has is taken from a copy, or signed again.
#
# A second run changes nothing.
version: 1
name: restore-ca
description: Restore a CA or sa.key that is missing, damaged or different on a master.

vars:
  cas: {default: [ca, etcd-ca, front-proxy-ca, sa], about: What to restore; sa is sa.key and sa.pub.}
  from: {default: "", about: The master whose files are right. Needed if the masters have different keys.}
  minority: {default: false, about: Accept that master even if more masters use another key.}
  adopt: {default: [], about: Masters that may be changed although most of their keys are those of another cluster.}
  ca_validity: {default: 3650d, type: duration, about: Validity of a CA's certificate that is lost and must be signed again.}

  # As in renew.
  renew_before: {default: 30d, type: duration, about: A certificate is due if it expires within this time.}
  kubelet_before: {default: 15d, type: duration, about: The kubelet's own client certificate is due if it expires within this time.}
  force: {default: false, about: Also renew certificates that are not due.}
  names: {default: [all], about: Renew only these certificates if they are due; see renew.}
  missing: {default: generate, about: "What to do about a missing certificate or kubeconfig: generate, skip or fail."}
  config: {default: "", about: "A kubeadm configuration file on each master, in place of the cluster's."}
  validity: {default: 0, type: duration, about: How long certificates are valid; see renew.}
  signer: {default: kubeadm, about: "Who signs: kubeadm or certbook; see renew."}
  add_sans: {default: [], about: Names to add to the API server's certificate; see renew.}
  remove_sans: {default: [], about: Names to remove from it; see renew.}
  backup_root: {default: /var/backups/certbook, about: "Directory for backups on each master, with one subdirectory (0700) per run."}
  keep_backups: {default: 10, about: How many backups to keep on each master.}
  restart: {default: auto, about: "How to restart static pods: auto, container, manifest or none; see renew."}
  restart_all: {default: false, about: Also restart components that reload the changed files; see renew.}
  restart_grace: {default: 5s, type: duration, about: How long a container may take to stop before it is killed; see renew.}
  verify_served: {default: true, about: Prove that the new certificates are in use.}
  exchange: {default: certbook-requests, about: Directory on the controller for certificate requests. It holds no secrets.}
  kubeconfig_users: {default: [], about: Users of each master whose ~/.kube/config is updated.}
  renew_kubelet_server: {default: true, about: Have the kubelet regenerate its own serving certificate when it is due; see renew.}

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
          found: ${flatten(map(values(hosts), .steps?.own_cas?.cas ?? []))}
          names: ${vars.cas}
          from: ${vars.from}
          minority: ${vars.minority}
          adopt: ${vars.adopt}
          validity: ${vars.ca_validity}

  - name: source
    hosts: masters
    serial: all
    on_failure: rollback
    steps:
      # What no master has any more is restored once, so that all get the same.
      - id: ca_source
        action: install-cas
        with: {cas: "${filter(steps.chosen.cas, .from == host.name)}"}

  # The damaged masters come first: the cluster may not be able to spare another.
  - name: restore
    hosts: masters
    serial: 1
    on_failure: rollback
    steps:
      - id: ca_gate
        action: health-gate
        when: host.name in steps.chosen.working && vars.restart != "none"
        retry: {attempts: 8, delay: 2s, backoff: 2, max_delay: 30s}

      - id: ca_files
        action: install-cas
        with: {cas: "${filter(steps.chosen.cas, .from != host.name)}"}

      # Issues again what the restored CAs have not signed.
      - id: ca_leaves
        action: renew-certs
        when: steps.ca_source.changed || steps.ca_files.changed
        with: {before: "${vars.renew_before}", missing: "${vars.missing}", config: "${vars.config}", signer: "${vars.signer}", external: skip}

      - id: ca_kubelet_conf
        action: gen-kubeconfig
        when: steps.ca_source.changed || steps.ca_files.changed
        with: {name: kubelet, before: "${vars.kubelet_before}", config: "${vars.config}", signer: "${vars.signer}"}

      # This also ends the backoff of containers that could not start.
      - id: ca_kubelet
        action: restart-service
        when: (steps.ca_source.changed || steps.ca_files.changed) && vars.restart != "none"
        with: {name: kubelet}

      - id: ca_restart
        action: restart-container
        when: steps.ca_source.changed || steps.ca_files.changed
        with: {others: true, method: "${vars.restart}", all: "${vars.restart_all}", grace: "${vars.restart_grace}", memory_before: "${vars.renew_before}"}
        timeout: 20m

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

      - include: steps/back-up.yaml

      - include: steps/renew-files.yaml

      - include: steps/restart-kubelet.yaml

      - include: steps/restart-master.yaml

      - include: steps/prove.yaml
