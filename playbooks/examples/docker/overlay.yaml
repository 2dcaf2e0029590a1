# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
version: 1
name: docker
description: docker hosts; longer timeouts, kubeconfigs for kubectl users, a confirmation before the first restart

vars:
  kubeconfig_users: [ops]

steps:
  # docker stop waits for the container to stop; give an old API server time.
  - id: restart
    with: {method: container, grace: 1m}
    timeout: 30m

insert:
  - before: restart
    optional: true    # Other playbooks, such as a rotation, may run without this question.
    steps:
      - id: ask
        action: confirm
        when: steps.this_master.will_change
        with:
          message: the certificates on ${host.name} are renewed; restart its control plane now?
          unattended: pass    # A timer has nobody to ask, and restarts it.
        timeout: 1h
