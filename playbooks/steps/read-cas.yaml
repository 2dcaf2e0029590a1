# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Find out which CAs a host has, and whether it can be changed.
steps:
  - id: own_cas
    action: read-cas
    with: {backups: "${vars.backup_root}"}

  # This step checks for root, kubeadm's version, another running kubeadm, free space
  # and clocks. The next one judges the keys of the CAs.
  - id: machine
    action: preflight
    with: {cluster: false, skip_cas: true, signer: "${vars.signer}", running: '${vars.restart != "none"}'}
