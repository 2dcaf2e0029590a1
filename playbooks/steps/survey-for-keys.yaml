# yaml-language-server: $schema=../../schema/steps.schema.json
version: 1
description: Find out which keys a host has, and whether it can be changed.
steps:
  # A master or member of etcd that stayed behind would not trust the others.
  - id: whole
    action: assert
    with:
      that: ${none(values(hosts), .excluded && ("masters" in .groups || "etcd" in .groups))}
      message: all masters and members of etcd must take part; --limit can only leave out workers

  - id: own_cas
    action: read-cas
    with: {backups: "${vars.backup_root}"}

  - id: expiry
    action: check-expiry
    with: {before: 1h, keys: true}

  # A component whose file is lost runs on with what it has read. It would not start
  # again, and its certificate could not be replaced before the old CA is dropped.
  - id: nothing_lost
    action: assert
    with:
      that: >-
        ${let needed = filter(steps.expiry.certificates, .renewable && len(.used_by) > 0);
        none(needed, .state in ["missing", "unreadable"] || .fault == "other-key")}
      message: a certificate, key or kubeconfig that a component needs is missing or damaged; 'certbook check' names it, and 'certbook run' issues it again

  # This step checks for root, another running kubeadm, free space and clocks. The
  # next one judges the keys.
  - id: machine
    action: preflight
    with: {cluster: false, skip_cas: true, running: '${vars.restart != "none"}'}

  # With restart=none, the user restarts the components between two runs. This
  # proves that they use the files of the previous stage before the next begins.
  - id: restarted
    action: verify-certs
    when: vars.restart == "none"
    with: {enabled: "${vars.verify_served}"}
