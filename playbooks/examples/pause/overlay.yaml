# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
version: 1
name: pause
description: wait a few minutes between control-plane nodes, but not after the last one

vars:
  pause: 5m    # as the program sleep takes it: 90s, 5m, 1h

insert:
  # Give this overlay last, so that a drained master is back in service before the
  # pause. After the pause, the health gate checks the cluster again.
  - at: always_after_host
    steps:
      - id: pause
        action: run-command
        # The hook point before_run knows all hosts that the run changes, in their order.
        when: >-
          let masters = filter(steps?.before_run?.hosts ?? [], # in groups.masters);
          host.name in masters && host.name != last(masters) &&
          not change.failed && not change.emergency
        with:
          argv: [sleep, "${vars.pause}"]
          harmless: true
        timeout: 24h
