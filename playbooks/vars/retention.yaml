version: 1
description: The variables of all playbooks that leave backups or replaced files on a host, and remove those of old runs.
vars:
  keep_backups: {default: 10, about: How many runs' backups and replaced files to keep; 0 for no limit.}
  keep_for: {default: 90d, type: duration, about: How long to keep them; 0 for no limit.}
