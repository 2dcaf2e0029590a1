# yaml-language-server: $schema=../../schema/overlay.schema.json
# What the variable include_workers also adds to the playbook renew if an overlay has hooks.
version: 1
name: workers_at_places
description: Run the steps before and after the run also if only workers change.

plays:
  - {name: before run, hosts: [masters, workers]}
  - {name: after run, hosts: [masters, workers]}

insert:
  # A worker that cannot be reached fails here, where it does not end the run.
  - before: before run
    plays:
      - name: reach workers
        hosts: [workers, "!masters"]
        serial: all
        on_failure: continue
        steps:
          - id: worker_reached
            action: assert
            with: {that: true}
