# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
#
# A run restarts every running static pod that is older than a kubeconfig that it mounts.
# One that is named here must also be running, and is restarted even on a host without
# docker, crictl or ctr. Why it matters: github.com/aws/eks-anywhere/issues/5219.
version: 1
name: kube-vip
description: restart kube-vip, which reads admin.conf only at startup, after the control plane

steps:
  - id: restart
    with: {components: [etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kube-vip]}
