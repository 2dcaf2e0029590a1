# yaml-language-server: $schema=../../../schema/inventory.schema.json
# kubespray puts kubeadm's certificates into /etc/kubernetes/ssl (certificatesDir),
# which Certbook reads from kube-apiserver's flags. kubespray's own timer
# (auto_renew_certificates) should be disabled; preflight warns if it is not.
version: 1
description: a kubespray cluster

ssh: {user: ubuntu}

hosts:
  node1: {address: 10.0.0.11}
  node2: {address: 10.0.0.12}
  node3: {address: 10.0.0.13}

groups:
  # kubespray's name for the group; the built-in playbooks use the group masters.
  kube_control_plane: {hosts: [node1, node2, node3]}
  masters: {groups: [kube_control_plane]}
