# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Make a master work with the CAs that it has just been given.
steps:
  # Certificates that the restored CAs have not signed are issued again.
  - id: leaves
    action: renew-certs
    with: {before: "${vars.renew_before}", missing: "${vars.missing}", config: "${vars.config}", signer: "${vars.signer}", external: skip}

  - id: kubelet_conf
    action: gen-kubeconfig
    with: {name: kubelet, before: "${vars.kubelet_before}", config: "${vars.config}", signer: "${vars.signer}"}

  # A kubelet exits if its own serving certificate or key is damaged, and makes
  # both again if neither is there.
  - id: kubelet_pair
    action: renew-kubelet-server
    when: vars.renew_kubelet_server && vars.restart != "none"
    with: {only_remove: true}

  # A restart of the kubelet also ends the backoff of containers that could not start.
  - id: kubelet
    action: restart-service
    when: vars.restart != "none"
    with: {name: kubelet}

  - id: restart
    action: restart-container
    with:
      others: true
      method: ${vars.restart}
      all: ${vars.restart_all}
      grace: ${vars.restart_grace}
      memory_before: ${vars.renew_before}
    timeout: 20m
