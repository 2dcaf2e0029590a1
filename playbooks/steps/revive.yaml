# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Renew and restart a control plane that is down, on all its hosts at once.
steps:
  - id: leaves
    action: renew-certs
    when: '"masters" in host.groups || (steps?.own_cas?.etcd_dir ?? "") == ""'
    with: {before: "${vars.renew_before}", missing: "${vars.missing}", config: "${vars.config}", signer: "${vars.signer}", external: skip}

  - id: kubelet_conf
    action: gen-kubeconfig
    when: '"masters" in host.groups'
    with: {name: kubelet, before: "${vars.kubelet_before}", config: "${vars.config}", signer: "${vars.signer}"}

  - id: kubelet
    action: restart-service
    when: vars.restart != "none"
    with: {name: kubelet, optional: '${(steps?.own_cas?.etcd_dir ?? "") != ""}'} # A host of Kubespray's etcd may be no node.

  - id: etcd_units
    action: restart-etcd
    when: vars.restart != "none" && (steps?.own_cas?.etcd_dir ?? "") != ""
    timeout: 15m

  - id: etcd
    action: restart-container
    with: {components: [etcd], method: "${vars.restart}", grace: "${vars.restart_grace}"}

  - id: rest
    action: restart-container
    with: {others: true, method: "${vars.restart}", grace: "${vars.restart_grace}", memory_before: "${vars.renew_before}"}
    timeout: 20m
