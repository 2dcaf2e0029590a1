# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Renew certificates and kubeconfigs.
steps:
  # Step 3 of a renewal: renew the certificates that are due.
  # kubeadm works on copies; each new certificate is checked before it replaces
  # the old one. Includes admin.conf, controller-manager.conf, scheduler.conf
  # and super-admin.conf. What is missing, damaged or not signed by its CA is
  # issued again, even if it is not due.
  - id: renew
    action: renew-certs
    when: steps.this_master.needs_renewal
    with:
      before: ${vars.renew_before}
      force: ${vars.force}
      names: ${vars.names}
      missing: ${vars.missing}
      config: ${vars.config}
      validity: ${vars.validity}
      signer: ${vars.signer}
      add_sans: ${vars.add_sans}
      remove_sans: ${vars.remove_sans}
      external: skip
    timeout: 10m

  # This step installs the certificates that the external CA has signed.
  - id: install
    action: install-certs
    when: len(steps.this_master.external) > 0
    with:
      from: ${vars.exchange}/${host.name}
      names: "${'all' in vars.names ? ['all'] : steps.this_master.external}"
      partly: ${steps.all_masters.cannot_wait || steps.signed.status == "ok"} # An overlay that signs in the run disables signed.
      before: ${vars.renew_before}
      missing: ${vars.missing}

  # Step 4 of a renewal: renew the kubelet's own client certificate, which kubeadm
  # does not.
  - id: kubelet_conf
    action: gen-kubeconfig
    when: ("all" in vars.names)
    with:
      name: kubelet
      before: ${vars.kubelet_before}
      config: ${vars.config}
      signer: ${vars.signer}

  # Step 5 of a renewal: give the new admin certificate to the kubectl of root and of
  # the administrators: the SSH user, the user of sudo and whoever has installed the
  # timer, as long as they may become root here.
  # These copies are a convenience, so a problem in a home directory is reported,
  # and does not fail the run.
  - id: root_kubeconfig
    action: copy-file
    with:
      src: /etc/kubernetes/admin.conf
      dest: .kube/config
      users: ${concat(["root"], steps?.expiry?.admins ?? [])}
      merge: kubeconfig
      optional: true
      create: false

  - id: user_kubeconfigs
    action: copy-file
    when: len(vars.kubeconfig_users) > 0
    with:
      src: /etc/kubernetes/admin.conf
      dest: .kube/config
      users: ${vars.kubeconfig_users}
      merge: kubeconfig
      optional: true
