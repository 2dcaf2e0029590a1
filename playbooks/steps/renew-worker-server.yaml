# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Have the kubelet of a worker regenerate its own serving certificate.
steps:
  - id: worker_before
    action: check-expiry
    with: {before: "${vars.renew_before}"}

  # A kubelet without a valid client certificate would not start again. If it
  # generates no new pair, the old one is restored and the run says so.
  - id: worker_server
    action: renew-kubelet-server
    when: vars.renew_kubelet_server && steps.worker_before.control_plane_expired == 0
    with: {before: "${vars.renew_before}"}

  - id: worker_heard
    action: wait-ready
    when: steps.worker_server.changed
    with: {components: [], node: true, within: 3m}

  - id: worker_result
    name: the expiry dates
    action: check-expiry
    with: {before: "${vars.renew_before}", final: true}
