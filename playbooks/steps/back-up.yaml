# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Back up the files of a master that gets new ones.
steps:
  # Step 2 of a renewal: back up the files, if one will be replaced.
  # The copy is verified by hash. A rollback only needs it for what a command or a plugin has changed.
  - id: backup_kubernetes
    action: backup-dir
    when: steps.this_master.needs_backup
    with:
      src: /etc/kubernetes
      # tmp has kubeadm's own backups of etcd, one per upgrade. The keys are never renewed.
      leave_out: [tmp, "**/ca.key", "**/front-proxy-ca.key", "**/sa.key"]
      dest: ${vars.backup_root}
      keep: ${vars.keep_backups}
      keep_for: ${vars.keep_for}

  # The certificates directory needs its own copy if it is somewhere else (certificatesDir).
  - id: backup_pki
    action: backup-dir
    when: steps.this_master.needs_backup && not (steps.expiry.certificates_dir startsWith "/etc/kubernetes/")
    with:
      src: ${steps.expiry.certificates_dir}
      leave_out: ["**/ca.key", "**/front-proxy-ca.key", "**/sa.key"]
      dest: ${vars.backup_root}
      keep: ${vars.keep_backups}
      keep_for: ${vars.keep_for}
