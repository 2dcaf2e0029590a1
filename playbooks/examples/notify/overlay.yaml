# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
#
# For one message about the whole run, use --notify instead (docs/unattended.md).
version: 1
name: notify
description: tell a webhook how the work on each host ended; the run continues if it does not answer

vars:
  webhook: https://chat.example.net/hooks/certbook    # belongs into the inventory's secrets

insert:
  - at: always_after_host
    steps:
      - id: tell
        action: http-request
        with:
          url: ${vars.webhook}
          body:
            text: >-
              certbook: ${change.playbook} ${change.failed ? "has failed on" : "has changed"} ${host.name}, run ${run.id}
          harmless: true
        on_error: warn
