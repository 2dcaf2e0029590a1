# yaml-language-server: $schema=../schema/playbook.schema.json
# Removes old backups and replaced files, which contain private keys.
#
#   certbook prune --plan -i inventory.yaml    list them
#   certbook prune -i inventory.yaml           remove them
#
# Every run that changes a host already does this there, by the same rules. Use
# this playbook for hosts that are no longer changed, or to keep fewer backups.
# Only it removes the copies of what rollbacks have overwritten.
version: 1
name: prune
description: Remove old backups and replaced files, which contain private keys.

include_vars: [vars/retention.yaml]

vars:
  backup_root: {default: /var/backups/certbook, about: "Directory for backups on each host, with one subdirectory (0700) per run."}

plays:
  - name: prune
    hosts: all
    serial: all
    on_failure: continue
    steps:
      - id: prune
        action: prune-kept
        with:
          # Backups from before backup_root was set are still in the default directory.
          dirs: '${uniq([vars.backup_root, "/var/backups/certbook", "/var/lib/certbook/replaced"])}'
          keep: ${vars.keep_backups}
          keep_for: ${vars.keep_for}
