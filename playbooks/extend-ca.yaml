# yaml-language-server: $schema=../schema/playbook.schema.json
# Gives the CAs of a cluster a new end. Key, subject and extensions stay, so all that
# they have signed stays valid.
#
#   certbook plan extend-ca -i inventory.yaml     show the changes
#   certbook run  extend-ca -i inventory.yaml     make them
#
# The inventory needs every node in the group masters or workers, and the hosts of
# an external etcd in the group etcd. Each CA is signed once, on a host that has its
# key, and the same bytes go to all others. Masters restart one at a time; if the
# control plane is down because CAs or certificates have expired, all at once.
#
# A second run only brings the CAs to hosts that the first has not reached.
version: 1
name: extend-ca
description: Give the CAs a new end, with the same keys, also after they have expired.

vars:
  cas: {default: [ca, etcd-ca, front-proxy-ca], about: The CAs to extend.}
  ca_validity: {default: 3650d, type: duration, about: "How long they are valid from now. One with nine tenths of that left is only distributed; with 0, all are."}
  roll_namespaces: {default: [kube-system], about: Namespaces whose workloads are rolled to read the CA again. Other pods are reported.}
  update_copies: {default: [], about: "Secrets and ConfigMaps, as NAMESPACE/NAME, whose copies of the CAs are updated. Their pods are rolled."}
  all_at_once: {default: false, about: "Restart all masters at once, because the control plane is down although its files have not expired."}
  from: {default: "", about: The master whose files are right. Needed if the masters have different keys.}
  minority: {default: false, about: Accept that master even if more masters use another key.}
  adopt: {default: [], about: Masters that may be changed although most of their keys are those of another cluster.}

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

  # A worker that fails does not keep the CA from the others.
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
  - name: choose
    hosts: [masters, etcd]
    may_be_empty: true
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
          extend: true

      # For the plan; the last step says what has come of it.
      - id: not_listed
        action: find-left-out
        once: true
        when: '"masters" in host.groups && not steps.chosen.down'
        with:
          nodes: ${map(values(hosts), .steps?.machine?.node ?? .steps?.worker?.node ?? "")}
          etcd: ${count(values(hosts), "etcd" in .groups)}
          names: ${vars.cas}

      - id: copies_ahead
        action: find-copies
        once: true
        when: '"masters" in host.groups && not steps.chosen.down && not vars.all_at_once'
        with: {extended: "${steps.chosen.cas}", update: "${vars.update_copies}"}
        on_error: warn

  # The old and the new certificate verify the same, so hosts may differ for a
  # while, and a failure needs no rollback.
  - name: extend
    hosts: [masters, etcd]
    may_be_empty: true
    serial: all
    on_failure: stop
    steps:
      - id: ca_source
        action: install-cas
        with: {cas: "${filter(steps.chosen.cas, .from == host.name)}"}

      - id: ca_files
        action: install-cas
        with: {cas: "${filter(steps.chosen.cas, .from != host.name)}"}

      # The masters' client certificate for an external etcd, if it is due.
      - id: etcd_client_request
        action: request-certs
        when: steps.machine.external_etcd && any(steps.chosen.cas, .name == "etcd-ca" && .key_file != "")
        with: {to: "${vars.exchange}/${host.name}", names: [apiserver-etcd-client], before: "${vars.renew_before}"}

      - id: etcd_client_sign
        action: sign-certs
        when: not ("masters" in host.groups) && any(steps.chosen.cas, .from == host.name && .key_file != "")
        with: {from: "${vars.exchange}"}

      - id: etcd_client
        action: install-certs
        when: steps.machine.external_etcd && any(steps.chosen.cas, .name == "etcd-ca" && .key_file != "")
        with: {from: "${vars.exchange}/${host.name}", names: [apiserver-etcd-client], before: "${vars.renew_before}"}

  # Only if the control plane is down: a single member of etcd would find no
  # quorum. See the playbook recover.
  - name: revive
    hosts: [masters, etcd]
    may_be_empty: true
    serial: all
    on_failure: stop
    steps:
      - id: revive_leaves
        action: renew-certs
        when: steps.chosen.down || vars.all_at_once
        with: {before: "${vars.renew_before}", missing: "${vars.missing}", config: "${vars.config}", signer: "${vars.signer}", external: skip}

      - id: revive_kubelet_conf
        action: gen-kubeconfig
        when: (steps.chosen.down || vars.all_at_once) && "masters" in host.groups
        with: {name: kubelet, before: "${vars.kubelet_before}", config: "${vars.config}", signer: "${vars.signer}"}

      - id: revive_kubelet
        action: restart-service
        when: (steps.chosen.down || vars.all_at_once) && vars.restart != "none"
        with: {name: kubelet}

      - id: revive_etcd
        action: restart-container
        when: steps.chosen.down || vars.all_at_once
        with: {components: [etcd], method: "${vars.restart}", grace: "${vars.restart_grace}"}

      - id: revive_rest
        action: restart-container
        when: steps.chosen.down || vars.all_at_once
        with: {others: true, method: "${vars.restart}", grace: "${vars.restart_grace}", memory_before: "${vars.renew_before}"}
        timeout: 20m

  - name: etcd
    hosts: [etcd, "!masters"]
    may_be_empty: true
    serial: 1               # never two members at once: etcd needs its quorum
    on_failure: stop
    steps:
      - id: etcd_gate
        action: health-gate
        when: vars.restart != "none"
        retry: {attempts: 8, delay: 2s, backoff: 2, max_delay: 30s}

      - id: restart_etcd
        action: restart-container
        with: {components: [etcd], method: "${vars.restart}", all: "${vars.restart_all}"}

      - id: etcd_verified
        action: verify-certs
        with: {components: [etcd], enabled: "${vars.verify_served}"}
        retry: {attempts: 15, delay: 2s}

      - id: etcd_result
        action: check-expiry
        with: {before: "${vars.renew_before}", final: true}

  # The next two plays are the playbook renew: they restart what has read the old
  # certificate, renew what is due, and have the proofs.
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

  # A kubelet's certificate ends with the CA at the latest. One that has expired
  # is replaced as in the playbook kubelets.
  - name: workers
    hosts: [workers, "!masters"]
    may_be_empty: true
    serial: all
    on_failure: continue
    steps:
      - id: worker_files
        action: install-cas
        with: {cas: "${steps.chosen.cas}"}

      - id: worker_request
        action: request-certs
        with:
          to: ${vars.exchange}/${host.name}
          names: ["${any(steps.worker_expiry.certificates, .name == 'kubelet-client') ? 'kubelet-client' : 'kubelet.conf'}"]
          before: 1h
          identify: true

  - name: sign
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - id: worker_sign
        action: sign-certs
        once: true
        when: not ("ca" in steps.machine.external_cas)
        with: {from: "${vars.exchange}", names: [kubelet-client, kubelet.conf]}

  - name: restart workers
    hosts: [workers, "!masters"]
    may_be_empty: true
    serial: all
    on_failure: isolate     # workers do not depend on each other
    steps:
      - id: worker_install
        action: install-certs
        with:
          from: ${vars.exchange}/${host.name}
          names: ["${any(steps.worker_expiry.certificates, .name == 'kubelet-client') ? 'kubelet-client' : 'kubelet.conf'}"]
          before: 1h

      - id: worker_conf
        action: gen-kubeconfig
        with: {name: kubelet, before: 1h}

      - id: worker_kubelet
        action: restart-service
        when: vars.restart != "none"
        with:
          name: kubelet
          reads: [/etc/kubernetes/kubelet.conf, "${steps.worker_expiry.certificates_dir}/ca.crt"]
          force: ${steps.worker_install.changed}

      - id: worker_heard
        action: wait-ready
        when: vars.restart != "none"
        with: {components: [], node: true, within: 3m}

      - id: worker_result
        action: check-expiry
        with: {before: 1h, final: true}

  # Those who have the CA without being a host of this run.
  - name: cluster
    hosts: masters
    serial: all
    on_failure: stop
    steps:
      - id: cluster_info
        action: publish-ca
        once: true
        when: '"ca" in vars.cas'
        with: {within: '${vars.restart == "none" ? "10s" : "2m"}'}
        retry: {attempts: 2, delay: 5s}
        on_error: warn

      - id: copies
        action: update-copies
        once: true
        with: {extended: "${steps.chosen.cas}", update: "${vars.update_copies}", roll: '${vars.restart != "none"}'}
        timeout: 7d
        on_error: warn

      - id: copies_left
        action: find-copies
        once: true
        with: {extended: "${steps.chosen.cas}", update: "${vars.update_copies}"}
        on_error: warn

      - id: pods
        action: roll-pods
        once: true
        when: '"ca" in vars.cas'
        with: {namespaces: '${vars.restart == "none" ? [] : vars.roll_namespaces}'}
        timeout: 7d
        on_error: warn

      - id: left_out
        action: find-left-out
        once: true
        with:
          nodes: >-
            ${map(filter(values(hosts), .steps?.ca_files?.status in ["ok", "changed"] || .steps?.worker_files?.status in ["ok", "changed"]),
            .steps?.machine?.node ?? .steps?.worker?.node ?? "")}
          etcd: ${count(values(hosts), "etcd" in .groups && .steps?.ca_files?.status in ["ok", "changed"])}
          names: ${vars.cas}
