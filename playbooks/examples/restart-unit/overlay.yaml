# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
version: 1
name: restart-unit
description: restart a systemd unit that reads admin.conf, on the control-plane nodes that have it

vars:
  unit: cluster-backup

insert:
  # Each run also starts the unit if it is stopped, so use this for a service that always runs.
  - after: verify
    steps:
      - id: unit
        action: restart-service
        with:
          name: ${vars.unit}
          reads: [/etc/kubernetes/admin.conf]    # only if it was started before admin.conf was renewed
          optional: true
        on_error: warn
