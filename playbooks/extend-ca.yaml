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
description: Extend the CAs with their existing keys, even after they have expired.

vars:
  cas: {default: [ca, etcd-ca, front-proxy-ca], about: The CAs to extend.}
  ca_validity: {default: 3650d, type: duration, about: "How long the CAs are valid from now. A CA that still has 90% of this time left is only copied to hosts that lack it. Set 0 to copy without extending."}
  roll_namespaces: {default: [kube-system], about: Namespaces whose workloads are rolled to read the CA again. Other pods are reported.}
  update_copies: {default: [], about: "Secrets and ConfigMaps, as NAMESPACE/NAME, whose copies of the CAs are updated. Their pods are rolled."}
  all_at_once: {default: false, about: "Restart all control-plane nodes at once, because the control plane is down although its files have not expired."}

include_vars: [vars/source-of-cas.yaml, vars/renewal.yaml, vars/restarts.yaml, vars/retention.yaml]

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
          found: ${gather("own_cas.cas")}
          names: ${vars.cas}
          from: ${vars.from}
          minority: ${vars.minority}
          adopt: ${vars.adopt}
          validity: ${vars.ca_validity}
          extend: true

      # This step names the missing nodes in the plan. The step left_out reports them at the end.
      - id: not_listed
        action: find-left-out
        once: true
        when: '"masters" in host.groups && not steps.chosen.down'
        with:
          nodes: ${gather("machine.node", "worker.node")}
          etcd: ${count(gather("own_cas.etcd_member"))}
          names: ${vars.cas}

      - id: copies_ahead
        action: find-copies
        once: true
        when: '"masters" in host.groups && not steps.chosen.down && not vars.all_at_once'
        with: {extended: "${steps.chosen.cas}", update: "${vars.update_copies}"}
        on_error: warn

  # Each "place" is a hook point, where overlays add steps (docs/customizing.md).
  # A play with only an unused hook point is left out.
  - name: before run
    hosts: [masters, etcd, workers]
    may_be_empty: true
    on_failure: stop
    steps:
      - place: before_run
        with:
          node: ${steps?.machine?.node ?? steps.worker.node}
          kubeadm: ${steps?.machine?.kubeadm ?? steps.worker.kubeadm}
          emergency: ${steps.chosen.down || vars.all_at_once}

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

      # The certificates of an etcd of Kubespray or KubeKey end with their CA.
      - id: etcd_unit_leaves
        action: renew-etcd-certs
        when: (steps?.own_cas?.etcd_dir ?? "") != "" && any(steps.chosen.cas, .name == "etcd-ca" && .key_file != "")
        with:
          hosts: '${map(filter(steps.chosen.cas, .name == "etcd-ca"), ({name: .from, ca: .public, file: .file, key_file: .key_file}))}'
          before: ${vars.renew_before}
          ca_validity: 0
        timeout: 30m

      # The next three steps renew the masters' client certificate for any other external etcd, if it is due.
      - id: etcd_client_request
        action: request-certs
        when: steps.machine.external_etcd && (steps?.own_cas?.etcd_dir ?? "") == "" && any(steps.chosen.cas, .name == "etcd-ca" && .key_file != "")
        with: {to: "${vars.exchange}/${host.name}", names: [apiserver-etcd-client], before: "${vars.renew_before}"}

      - id: etcd_client_sign
        action: sign-certs
        when: not ("masters" in host.groups) && (steps?.own_cas?.etcd_dir ?? "") == "" && any(steps.chosen.cas, .from == host.name && .key_file != "")
        with: {from: "${vars.exchange}"}

      - id: etcd_client
        action: install-certs
        when: steps.machine.external_etcd && (steps?.own_cas?.etcd_dir ?? "") == "" && any(steps.chosen.cas, .name == "etcd-ca" && .key_file != "")
        with: {from: "${vars.exchange}/${host.name}", names: [apiserver-etcd-client], before: "${vars.renew_before}"}

  # A control plane that is down is changed on all hosts at once, as in the playbook
  # recover, because a single member of etcd would find no quorum.
  - name: revive
    hosts: [masters, etcd]
    may_be_empty: true
    serial: all
    on_failure: stop
    steps:
      - {include: steps/revive.yaml, as: revive, when: steps.chosen.down || vars.all_at_once}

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

      - place: before_host
        with:
          node: ${steps.machine.node}
          kubeadm: ${steps.machine.kubeadm}

      - {include: steps/restart-etcd-units.yaml, as: member, when: '(steps?.own_cas?.etcd_dir ?? "") != ""'}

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

      - place: after_host
    finally:
      - place: always_after_host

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

      - place: before_host
        ignore: [root_kubeconfig, user_kubeconfigs]
        with:
          node: ${steps.machine.node}
          kubeadm: ${steps.machine.kubeadm}
          down: ${steps.expiry.control_plane_expired > 0}

      - include: steps/back-up.yaml

      - include: steps/renew-files.yaml

      - include: steps/restart-kubelet.yaml

      - {include: steps/restart-etcd-units.yaml, as: master, when: '(steps?.own_cas?.etcd_dir ?? "") != ""'}

      - include: steps/restart-master.yaml

      - include: steps/prove.yaml

      - place: after_host
    finally:
      - place: always_after_host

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
      - place: before_host
        with:
          node: ${steps.worker.node}
          kubeadm: ${steps.worker.kubeadm}
          expired: >-
            ${let found = steps.worker_expiry.certificates;
            let client = any(found, .name == "kubelet-client") ? "kubelet-client" : "kubelet.conf";
            any(found, .name == client && .state == "expired")}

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

      - place: after_host
    finally:
      - place: always_after_host

  # This play serves those who have the CA without being a host of this run: pods, and nodes that join.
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
          etcd: ${count(values(hosts), (.steps?.own_cas?.etcd_member ?? false) && .steps?.ca_files?.status in ["ok", "changed"])}
          names: ${vars.cas}

  - name: after run
    hosts: [masters, etcd, workers]
    may_be_empty: true
    steps:
      - place: after_run
