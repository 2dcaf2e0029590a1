# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Lock the cluster.
steps:
  # The lock prevents two runs from changing the same cluster at once, wherever they
  # were started. The first master whose API answers takes it. If none answers, a
  # warning says so, and only the locks on the hosts protect them.
  - id: cluster_lock
    action: lock-cluster
    when: true not in gather("cluster_lock.held")
