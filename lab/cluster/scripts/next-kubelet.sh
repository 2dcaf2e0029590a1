#!/bin/sh -e
# Restarts the kubelet with the program that install-program.sh has installed.
. ./in-node.sh
sed -i 's|^ExecStart=/usr/bin/kubelet|ExecStart=/usr/local/bin/kubelet|' /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf
systemctl daemon-reload
systemctl restart kubelet
