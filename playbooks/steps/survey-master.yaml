# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Find out how a master is, and what it needs.
steps:
  # Step 1 of a renewal: find out which certificates are due.
  - id: expiry
    action: check-expiry
    with:
      before: ${vars.renew_before}
      missing: ${vars.missing}
      add_sans: '${"all" in vars.names || "apiserver" in vars.names ? vars.add_sans : []}' # Otherwise they are for etcd.
      users: ${vars.kubeconfig_users}
      keys: true

  # This step checks for root, kubeadm's version, another running kubeadm, free
  # space, clocks and matching keys. It warns of anything else that renews
  # certificates. The master that holds the cluster's lock also checks the whole
  # cluster. If none holds it, every master does.
  - id: preflight
    action: preflight
    with:
      cluster: ${(steps?.cluster_lock?.held ?? false) || true not in gather("cluster_lock.held")}
      copies: ${steps.expiry.due > 0}       # a night with nothing to do reads no Secrets
      running: ${vars.restart != "none"}
      signer: ${vars.signer}
      add_sans: ${vars.add_sans}

  # No name that is in use is removed.
  - id: check_sans
    action: check-sans
    when: len(vars.add_sans) + len(vars.remove_sans) > 0 && ("all" in vars.names || "apiserver" in vars.names)
    with: {add: "${vars.add_sans}", remove: "${vars.remove_sans}"}

  # This step asks the later ones what they will do here. They are skipped if it
  # finds no work. Its arguments stand in for those that an overlay has replaced.
  - id: this_master
    action: find-work
    with:
      before: ${steps.expiry.due_within}
      force: ${vars.force}
      names: ${vars.names}
      missing: ${vars.missing}
      validity: ${vars.validity}
      signer: ${vars.signer}
      add_sans: ${vars.add_sans}
      remove_sans: ${vars.remove_sans}
      kubelet_before: ${vars.kubelet_before}
      kubelet_server: ${vars.renew_kubelet_server}
      restart: ${vars.restart}
      restart_all: ${vars.restart_all}
