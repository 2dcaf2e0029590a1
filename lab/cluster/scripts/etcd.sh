#!/bin/sh -e
# Starts a member of etcd as in kubeadm's documentation: the kubelet runs it as a static pod without
# a cluster. Its certificates are there already. kubeadm's configuration is read from standard input.
. ./in-node.sh
cat >/root/kubeadmcfg.yaml
chmod 644 /etc/kubernetes/pki/etcd/ca.crt
mkdir -p /etc/systemd/system/kubelet.service.d
cat >/etc/systemd/system/kubelet.service.d/kubelet.conf <<'E'
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: false}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
failSwapOn: false
failCgroupV1: false
address: 127.0.0.1
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
staticPodPath: /etc/kubernetes/manifests
E
cat >/etc/systemd/system/kubelet.service.d/20-etcd-service-manager.conf <<'E'
[Service]
ExecStart=
ExecStart=/usr/bin/kubelet --config=/etc/systemd/system/kubelet.service.d/kubelet.conf
Restart=always
E
kubeadm init phase etcd local --config /root/kubeadmcfg.yaml
systemctl daemon-reload
systemctl restart kubelet
