version: 1
description: The variables of all playbooks that back up a host, restart its components and prove the result.
vars:
  backup_root: {default: /var/backups/certbook, about: "Directory for backups on each host, with one subdirectory (0700) per run."}

  #   auto       container if docker, crictl or ctr is available, otherwise manifest
  #   container  stop the container; the kubelet starts a new one
  #   manifest   move the manifest out and back; slower, but drains connections
  #   none       restart nothing (until you do, the old certificates stay in use)
  restart: {default: auto, about: "How to restart static pods: auto, container, manifest or none."}

  # In this time an API server finishes its requests; after that it only waits for
  # watches, which clients resume elsewhere. The kubelet would give it 30s, but if
  # it is down for more than 10s, kube-controller-manager and kube-scheduler lose
  # their leases, exit, and restart with a growing backoff. (docs/development/lab.md has the
  # figures.)
  restart_grace: {default: 5s, type: duration, about: How long a container may take to stop before it is killed.}

  # The proof is made by TLS handshakes and the start times of processes. Leave
  # it enabled unless restart is none.
  verify_served: {default: true, about: Verify that the new certificates are in use.}

  # Each ID stands for one component, one input and its content, so it never covers a later change.
  restart_anyway: {default: [], about: "IDs of the refusals of a restart to overrule, as their errors print them. It works with every playbook."}
