# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
#
# For one message about the whole run, use --notify instead (docs/unattended.md).
version: 1
name: notify
description: tell a webhook how the renewal of each master ended; if it does not answer, that changes nothing

vars:
  webhook: https://chat.example.net/hooks/certbook    # may be in the inventory's secrets

insert:
  - finally: renew
    steps:
      - id: tell
        action: http-request
        when: steps.renew.changed || run.failed
        with:
          url: ${vars.webhook}
          body: {text: "certbook: ${host.name} ${run.failed ? \"was not renewed\" : \"is renewed\"}, run ${run.id}"}
          harmless: true
        on_error: warn
