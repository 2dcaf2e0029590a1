# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Wait until the cluster can do without this master.
steps:
  # The cluster must be able to run without this master: checks all etcd
  # members, the other API servers and the leases. The previous master has just
  # been changed, so this may take a moment. Skipped if this master's API server
  # or etcd is down already because of an expired certificate; other expired
  # certificates do not matter here.
  - id: gate
    name: the cluster's health
    action: health-gate
    when: steps.expiry.api_expired == 0 && vars.restart != "none"
    retry: {attempts: 8, delay: 2s, backoff: 2, max_delay: 30s}
