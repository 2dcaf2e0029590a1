# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Conclude from all masters how the control plane is.
steps:
  # This step gets what the survey has found on each master. Its outputs say
  # whether the masters have a quorum, and whether they agree on their CAs.
  - id: all_masters
    action: compare-masters
    with:
      cas: ${gather_by_host("expiry.cas")}
      rotation: ${gather_by_host("expiry.trust.rotation")}
      node: ${gather_by_host("expiry.node")}
      unconfirmed: ${gather_by_host("expiry.trust.unconfirmed")}
      etcd_expired: ${gather_by_host("expiry.etcd_expired")}
      etcd_down: ${gather_by_host("expiry.etcd_down")}
      api_expired: ${gather_by_host("expiry.api_expired")}
      control_plane_expired: ${gather_by_host("expiry.control_plane_expired")}
      held: ${gather_by_host("cluster_lock.held")}
      work: ${gather_by_host("this_master.summary")}
