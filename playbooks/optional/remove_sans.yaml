# yaml-language-server: $schema=../../schema/overlay.schema.json
# What the variable remove_sans adds to the playbook renew.
version: 1
name: remove_sans
description: Before a name is removed, check that no worker of the inventory uses it.

insert:
  - before: survey
    plays:
      - name: names_on_workers
        hosts: [workers, "!masters"]
        may_be_empty: true
        serial: all
        on_failure: stop
        steps:
          - id: worker_sans
            action: check-sans
            with: {remove: "${flatten(map(values(hosts), .vars.remove_sans))}"}
