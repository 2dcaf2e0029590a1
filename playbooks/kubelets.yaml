# yaml-language-server: $schema=../schema/playbook.schema.json
# Renews what kubelets do not renew by themselves:
#
# - the client certificate of a worker, if it has expired, as after a control plane
#   outage of several weeks. Without one the kubelet does not start.
# - ca.crt, kubelet.conf and the client certificate of a worker, if they are lost or damaged.
# - the serving certificate that the kubelet of a worker has generated for itself.
# - with approve_requests, the serving certificate of any node with serverTLSBootstrap.
#
#   certbook run recover  -i inventory.yaml     if the control plane is down
#   certbook plan kubelets -i inventory.yaml    show the changes
#   certbook run  kubelets -i inventory.yaml    make them
#
# The inventory needs the nodes in the group workers and the masters in the group
# masters. An expired worker creates a new key and a request, and signs the request with
# its old key. If that signature proves that the request is from the same node, a
# master signs the certificate, and the worker installs it. No private key leaves
# its host. Pods keep running.
#
# A second run changes nothing.
version: 1
name: kubelets
description: Renew kubelet serving certificates, and recover workers whose client certificate has expired.

include_vars: [vars/retention.yaml]

vars:
  # A kubelet renews its own certificate as long as that is still valid.
  before: {default: 1h, type: duration, about: A kubelet's certificate is renewed here if it expires within this time.}
  validity: {default: 365d, type: duration, about: Validity of the new certificate. The kubelet rotates it long before it expires.}
  exchange: {default: certbook-requests, about: Directory on the controller for CSRs. It holds no secrets.}

  renew_before: {default: 30d, type: duration, about: A serving certificate is due if it expires within this time.}
  renew_kubelet_server: {default: true, about: "Have a worker's kubelet regenerate its own serving certificate when it is due, which restarts the kubelet."}
  approve_requests: {default: false, about: "Approve kubelet serving CSRs (serverTLSBootstrap) that exactly match their node."}

plays:
  - name: lock
    hosts: masters
    serial: 1
    on_failure: stop
    steps:
      - include: steps/lock-cluster.yaml

  # A worker that cannot be reached does not prevent the others from recovering.
  - name: survey
    hosts: [masters, workers]
    serial: all
    on_failure: continue
    steps:
      - id: expiry
        action: check-expiry
        with: {before: "${vars.before}", keys: true}

      - id: preflight
        action: preflight
        with: {cluster: false, signer: certbook}

  # Each "place" is a hook point, where overlays add steps (docs/customizing.md).
  # A play with only an unused hook point is left out.
  - name: before run
    hosts: [masters, workers]
    on_failure: stop
    steps:
      - place: before_run
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}

  - name: requests
    hosts: workers
    serial: all
    on_failure: continue
    steps:
      # A worker with damaged files cannot make a request. The step restore_worker is for it.
      - id: requests
        action: request-certs
        when: none(steps.expiry.certificates, .name in ["ca", "kubelet.conf", "kubelet.conf/ca", "kubelet-client"] && .reason != "")
        with:
          to: ${vars.exchange}/${host.name}
          names: ["${any(steps.expiry.certificates, .name == 'kubelet-client') ? 'kubelet-client' : 'kubelet.conf'}"]
          before: ${vars.before}
          identify: true

  # The first master signs all requests; the others have nothing left to sign.
  - name: sign
    hosts: masters
    serial: 1
    on_failure: stop
    steps:
      # Without a control plane no worker can recover.
      - id: api
        action: wait-ready
        with: {components: [kube-apiserver], within: 1m}

      # With an external CA: sign each request yourself, save the certificate next
      # to it as NAME.crt, and run again.
      - id: sign
        action: sign-certs
        when: not ("ca" in steps.preflight.external_cas)
        with:
          from: ${vars.exchange}
          names: [kubelet-client, kubelet.conf]
          validity: ${vars.validity}
          hosts: '${map(values(hosts), ({name: .name, node: .steps?.preflight?.node ?? ""}))}'

  - name: kubelets
    hosts: workers
    serial: all
    on_failure: isolate     # workers do not depend on each other
    steps:
      - place: before_host
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}
          expired: >-
            ${let found = steps.expiry.certificates;
            let client = any(found, .name == "kubelet-client") ? "kubelet-client" : "kubelet.conf";
            any(found, .name == client && .state == "expired")}

      - id: restore_worker
        action: restore-worker
        when: any(steps.expiry.certificates, .name in ["ca", "kubelet.conf", "kubelet.conf/ca", "kubelet-client"] && .reason != "")
        with:
          before: ${vars.before}
          hosts: '${map(values(hosts), ({name: .name, address: .addr, node: .steps?.preflight?.node ?? ""}))}'

      - id: install
        action: install-certs
        when: steps.restore_worker.skipped
        with:
          from: ${vars.exchange}/${host.name}
          names: ["${any(steps.expiry.certificates, .name == 'kubelet-client') ? 'kubelet-client' : 'kubelet.conf'}"]
          before: ${vars.before}

      # A kubelet.conf that embeds an old certificate although the kubelet rotates
      # one in a file.
      - id: kubelet_conf
        action: gen-kubeconfig
        when: steps.preflight.kubelet_embedded && any(steps.expiry.certificates, .name == "kubelet-client")
        with: {name: kubelet, before: "${vars.before}"}

      # A kubelet exits if its own serving certificate or key is damaged, and makes
      # both again if neither is there.
      - id: kubelet_pair
        action: renew-kubelet-server
        when: vars.renew_kubelet_server
        with: {only_remove: true}

      - id: kubelet
        action: restart-service
        with:
          name: kubelet
          reads: [/etc/kubernetes/kubelet.conf]
          force: ${steps.restore_worker.changed || steps.install.changed || steps.kubelet_pair.changed}

      # The kubelet reports to the API server with the new certificate.
      - id: heard
        action: wait-ready
        with: {components: [], node: true, within: 3m}

      - id: result
        action: check-expiry
        on_error: warn
        with: {before: "${vars.before}"}

      - place: after_host
    finally:
      - place: always_after_host

  - name: approvals
    hosts: [masters, workers]
    serial: all
    on_failure: continue
    steps:
      - include: steps/approve-kubelets.yaml

      - id: master_result
        action: check-expiry
        when: steps.approve.changed && "masters" in host.groups
        with: {before: "${vars.before}"}

  # One worker first, then a tenth at a time. If a kubelet does not come back, no
  # further batch begins.
  - name: servers
    hosts: [workers, "!masters"]
    serial: [1, 10%]
    on_failure: isolate
    max_failures: 0
    may_be_empty: true
    steps:
      - place: before_host
        with:
          node: ${steps.preflight.node}
          kubeadm: ${steps.preflight.kubeadm}

      - include: steps/renew-worker-server.yaml

      - place: after_host
    finally:
      - place: always_after_host

  # Check whether every node is ready, and report a fix for those that are not.
  - name: cluster
    hosts: masters
    serial: 1
    on_failure: continue
    steps:
      - id: cluster
        action: check-cluster
        when: true not in gather("cluster.asked")
        with: {skip_serving: "${vars.approve_requests}"}

  - name: after run
    hosts: [masters, workers]
    steps:
      - place: after_run
