# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Lock the cluster.
steps:
  # Prevents two runs from changing the same cluster at once, wherever they were
  # started. The first master whose API answers takes the lock. If none answers, a
  # warning says so, and only the locks on the hosts protect them.
  - id: cluster_lock
    action: lock-cluster
    when: not any(values(hosts), .steps?.cluster_lock?.held ?? false)
