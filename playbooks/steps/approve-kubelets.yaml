# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Approve the requests of kubelets with serverTLSBootstrap.
steps:
  - id: own_kubelet
    action: read-kubelet
    when: vars.approve_requests
    on_error: warn

  # A request is only approved if its requester, names and addresses are exactly
  # those of its node and of that node's host. Any other is reported, and stays pending.
  - id: approve
    action: approve-kubelets
    when: vars.approve_requests && "masters" in host.groups
    once: true
    on_error: warn
    timeout: 1h
    with:
      kubelets: ${flatten(map(filter(values(hosts), not .excluded), .steps?.own_kubelet?.kubelets ?? []))}
