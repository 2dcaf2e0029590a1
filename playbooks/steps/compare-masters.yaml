# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Conclude from all masters how the control plane is.
steps:
  # Hands over what was found on each master. One that is excluded has no results.
  - id: all_masters
    action: compare-masters
    with:
      masters: >-
        ${map(filter(values(hosts), "masters" in .groups || .steps?.expiry?.cas != nil), ({
        name: .name,
        checked: .steps?.expiry?.cas != nil,
        cas: .steps?.expiry?.cas ?? "",
        node: .steps?.expiry?.node ?? "",
        unconfirmed: .steps?.expiry?.trust?.unconfirmed ?? [],
        etcd_expired: .steps?.expiry?.etcd_expired ?? 0,
        api_expired: .steps?.expiry?.api_expired ?? 0,
        control_plane_expired: .steps?.expiry?.control_plane_expired ?? 0,
        held: .steps?.cluster_lock?.held ?? false,
        due: (.steps?.this_master?.needs_renewal ?? false) || len(.steps?.this_master?.external ?? []) > 0,
        cannot_wait: .steps?.this_master?.cannot_wait ?? false}))}
