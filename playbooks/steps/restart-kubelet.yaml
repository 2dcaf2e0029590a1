# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Have the kubelet use new certificates.
steps:
  # A kubelet exits if its own serving certificate or key is damaged, and makes
  # both again if neither is there.
  - id: kubelet_pair
    action: renew-kubelet-server
    when: vars.renew_kubelet_server && ("all" in vars.names) && vars.restart != "none"
    with: {only_remove: true}

  # Step 6 of a renewal: have the kubelet use its new certificate.
  # The kubelet is only restarted if kubelet.conf is newer than its process, or if
  # expired certificates may have made it back off from restarting containers.
  - id: kubelet
    action: restart-service
    when: vars.restart != "none"
    with:
      name: kubelet
      reads: [/etc/kubernetes/kubelet.conf]
      force: ${steps.expiry.control_plane_expired > 0 || steps.kubelet_pair.changed || "kubelet-client" in (steps?.install?.installed ?? [])}

  # The kubelet generates its own serving certificate once, for a year. If it cannot
  # generate a new one, the old one stays and the run says so.
  - id: kubelet_server
    action: renew-kubelet-server
    when: vars.renew_kubelet_server && ("all" in vars.names) && vars.restart != "none"
    with: {before: "${vars.renew_before}"}
