# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
version: 1
name: silence
description: silence a host's alerts in Alertmanager while it is changed

vars:
  alertmanager: http://alertmanager.example.net:9093

insert:
  - at: before_host
    steps:
      - id: silence
        action: http-request
        with:
          url: ${vars.alertmanager}/api/v2/silences
          body:
            matchers: [{name: node, value: "${host.name}", isRegex: false}]
            startsAt: ${run.started}
            endsAt: ${(date(run.started) + duration("4h")).Format("2006-01-02T15:04:05Z")}
            createdBy: certbook
            comment: run ${run.id}
          harmless: true      # The step unsilence undoes it, and it ends by itself.
          log_output: true    # A resumed run needs the silence's ID.
        on_error: warn

  - at: always_after_host
    steps:
      - id: unsilence
        action: http-request
        when: steps.silence.changed
        with:
          method: DELETE
          url: ${vars.alertmanager}/api/v2/silence/${fromJSON(steps.silence.body).silenceID}
          harmless: true
        on_error: warn
