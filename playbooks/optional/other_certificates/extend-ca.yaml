# yaml-language-server: $schema=../../../schema/overlay.schema.json
# What the variable other_certificates adds to the playbook extend-ca, after renew.yaml.
version: 1
name: other_certificates_extended
description: Also reload the services that trust an extended CA from one of kubeadm's own files.

steps:
  - {id: others_reload, with: {ca_changed: true}}
  - {id: other_hosts_reload, with: {ca_changed: true}}
