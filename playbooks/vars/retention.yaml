version: 1
description: The variables of all playbooks that leave backups or replaced files on a host, and remove those of old runs.
vars:
  keep_backups: {default: 10, about: For how many runs a host keeps backups and replaced files; 0 for no limit.}
  keep_for: {default: 90d, type: duration, about: How long it keeps them at most; 0 for no limit.}
