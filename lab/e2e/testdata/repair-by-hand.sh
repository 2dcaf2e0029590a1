#!/bin/sh -e
# Repairs an expired master with nothing but kubeadm: no backup, no check and no proof.
#
#	repair-by-hand.sh COMPONENTS FLAG...
#
# COMPONENTS are the processes that must restart. The flags are for a new kubelet.conf.
mountpoint -q /etc/lab
components=$1
shift
kubeadm certs renew all
if ! openssl x509 -noout -checkend 0 -in /var/lib/kubelet/pki/kubelet-client-current.pem; then
	rm /etc/kubernetes/kubelet.conf /var/lib/kubelet/pki/kubelet-client*
	kubeadm init phase kubeconfig kubelet "$@"
fi
# shellcheck disable=SC2086 # a list
for process in $(pidof $components); do
	kill -KILL "$process"
done
systemctl restart kubelet
