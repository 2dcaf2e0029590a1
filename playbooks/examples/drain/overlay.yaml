# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
version: 1
name: drain
description: drain each master before it is changed, and uncordon it afterwards, even after a failure

insert:
  # If the node cannot be drained, nothing is renewed, and the run ends.
  - after: healthy_before
    steps:
      - id: drain
        action: run-command
        when: steps.this_master.will_change && steps.expiry.control_plane_expired == 0    # else nothing answers
        with:
          argv:
            - kubectl
            - --kubeconfig=/etc/kubernetes/admin.conf
            - drain
            - ${steps.preflight.node}
            - --ignore-daemonsets
            # kubectl has the new name from 1.20 on, and the old one until 1.30. It may be older or newer than kubeadm.
            - "${steps.preflight.kubeadm matches '^v1[.](1[0-9]|2[0-4])[.]' ? '--delete-local-data' : '--delete-emptydir-data'}"
            - --timeout=5m
          harmless: true      # because finally uncordons the node

  # If this fails, the next master is not drained: the run ends and names this step.
  - finally: renew
    steps:
      - id: uncordon
        action: run-command
        when: steps.drain.changed || steps.drain.failed
        with:
          argv: [kubectl, --kubeconfig=/etc/kubernetes/admin.conf, uncordon, "${steps.preflight.node}"]
          harmless: true
        retry: {attempts: 6, delay: 10s}    # the API server may just have been restarted
