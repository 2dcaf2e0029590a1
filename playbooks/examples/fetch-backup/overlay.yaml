# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
version: 1
name: fetch-backup
description: copy the backup of each changed node to the controller

vars:
  copies: certbook-exchange                  # a directory of the controller, the same as --exchange; the backup has private keys
  archive: /var/lib/certbook/backup.tar.gz   # on the node, where only root can read it

insert:
  # A backup is a directory, and copy-file copies one file of up to 1 MiB. So the
  # node packs it first. If a step fails, the run warns, and the renewal stands.
  - at: after_host
    steps:
      - id: pack_backup
        action: run-command
        on_error: warn
        with:
          argv: [tar, -czf, "${vars.archive}", -C, "${change.backup}", .]
          harmless: true
      - id: fetch_backup
        action: copy-file
        when: steps.pack_backup.changed
        on_error: warn
        with:
          src: ${vars.archive}
          to: controller
          dest: ${vars.copies}/${host.name}-backup.tar.gz
          secret: true
      - id: remove_archive
        action: run-command
        on_error: warn
        with:
          argv: [rm, -f, "${vars.archive}"]
          harmless: true
