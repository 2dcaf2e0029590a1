# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Restart what uses old files, and wait until the master is healthy.
steps:
  # Step 7 of a renewal: have the control plane use the new certificates.
  # This step restarts only what still uses an old certificate, and an API server
  # whose certificate in memory would expire before the next renewal. etcd and
  # kube-apiserver restart one at a time.
  - id: restart
    action: restart-container
    with:
      components: [etcd, kube-apiserver, kube-controller-manager, kube-scheduler]
      others: true      # such as kube-vip
      method: ${vars.restart}
      all: ${vars.restart_all}
      grace: ${vars.restart_grace}
      memory_before: ${vars.renew_before}
    timeout: 20m

  - id: healthy_after
    action: wait-ready
    when: vars.restart != "none"
    with: {within: 3m}
