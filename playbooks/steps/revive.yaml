# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Renew and restart the hosts that are down, all at once.
steps:
  - id: leaves
    action: renew-certs
    when: '"masters" in host.groups || (steps?.own_cas?.etcd_dir ?? "") == ""'
    with: {before: "${vars.renew_before}", missing: "${vars.missing}", config: "${vars.config}", signer: "${vars.signer}", external: skip}

  - id: kubelet_conf
    action: gen-kubeconfig
    when: '"masters" in host.groups'
    with: {name: kubelet, before: "${vars.kubelet_before}", config: "${vars.config}", signer: "${vars.signer}"}

  # A kubelet exits if its own serving certificate or key is damaged, and makes
  # both again if neither is there.
  - id: kubelet_pair
    action: renew-kubelet-server
    when: vars.renew_kubelet_server && vars.restart != "none"
    with: {only_remove: true}

  - id: kubelet
    action: restart-service
    when: vars.restart != "none"
    with: {name: kubelet, optional: '${(steps?.own_cas?.etcd_dir ?? "") != ""}'} # A host of Kubespray's etcd may be no node.

  - id: etcd_units
    action: restart-etcd
    when: vars.restart != "none" && (steps?.own_cas?.etcd_dir ?? "") != ""
    timeout: 15m

  # A member that works is restarted later, and alone, if other masters depend on it.
  # One whose directory of certificates was removed does not count as working.
  - id: etcd
    action: restart-container
    when: steps.chosen.down || not (steps?.own_cas?.etcd_works ?? false)
    with: {components: [etcd], method: "${vars.restart}", grace: "${vars.restart_grace}"}

  - id: rest
    action: restart-container
    with:
      components: [kube-apiserver, kube-controller-manager, kube-scheduler]
      others: true
      method: ${vars.restart}
      grace: ${vars.restart_grace}
      memory_before: ${vars.renew_before}
    timeout: 20m
