#!/bin/sh -e
# Issues the pairs of a member of an external etcd from this node's CA, and prints them as an archive
# without the CA. The member's configuration for kubeadm is read from standard input, and must end
# with the ClusterConfiguration.
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
mkdir etcd
cp /etc/kubernetes/pki/etcd/ca.crt /etc/kubernetes/pki/etcd/ca.key etcd
cat >kubeadm.yaml
echo "certificatesDir: $dir" >>kubeadm.yaml
for name in etcd-server etcd-peer etcd-healthcheck-client apiserver-etcd-client; do
	kubeadm init phase certs "$name" --config kubeadm.yaml >/dev/null
done
rm etcd/ca.crt etcd/ca.key
tar -cf - apiserver-etcd-client.* etcd/*
