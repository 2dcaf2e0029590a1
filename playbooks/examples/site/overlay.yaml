# The settings of this site for renewals:
#
#   certbook plan -i inventory.yaml -f site.yaml
#
# Remove the # before a variable to change it. 'certbook playbooks renew --vars'
# lists all variables, and docs/customizing.md says how to change steps.
version: 1
name: site
description: settings of this site

vars:
  renew_before: 30d           # a certificate is due if it expires within this time
  # keep_backups: 10          # backups to keep on each master
  # keep_for: 90d             # and how long, at most
  # kubeconfig_users: [ops]   # users whose ~/.kube/config gets the renewed admin certificate
  # restart_grace: 5s         # how long a container may take to stop
