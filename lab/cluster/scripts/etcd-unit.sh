#!/bin/sh -e
# Starts etcd as a systemd unit, with the paths and settings of Kubespray and KubeKey.
#
#	etcd-unit.sh HOST ADDRESS INITIAL-CLUSTER
. ./in-node.sh
dir=/etc/ssl/etcd/ssl
{
	echo "ETCD_NAME=$1"
	echo "ETCD_DATA_DIR=/var/lib/etcd"
	echo "ETCD_INITIAL_CLUSTER=$3"
	echo "ETCD_ELECTION_TIMEOUT=5000"
	echo "ETCD_HEARTBEAT_INTERVAL=250"
	echo "ETCD_LISTEN_CLIENT_URLS=https://$2:2379,https://127.0.0.1:2379"
	echo "ETCD_ADVERTISE_CLIENT_URLS=https://$2:2379"
	echo "ETCD_LISTEN_PEER_URLS=https://$2:2380"
	echo "ETCD_INITIAL_ADVERTISE_PEER_URLS=https://$2:2380"
	for side in ETCD ETCD_PEER; do
		echo "${side}_CLIENT_CERT_AUTH=true"
		echo "${side}_TRUSTED_CA_FILE=$dir/ca.pem"
		echo "${side}_CERT_FILE=$dir/member-$1.pem"
		echo "${side}_KEY_FILE=$dir/member-$1-key.pem"
	done
	echo "ETCDCTL_ENDPOINTS=https://127.0.0.1:2379"
	echo "ETCDCTL_CACERT=$dir/ca.pem"
	echo "ETCDCTL_CERT=$dir/admin-$1.pem"
	echo "ETCDCTL_KEY=$dir/admin-$1-key.pem"
} >/etc/etcd.env
cat >/etc/systemd/system/etcd.service <<'E'
[Service]
ExecStart=/usr/local/bin/etcd
EnvironmentFile=/etc/etcd.env
Type=notify
Restart=always
RestartSec=10s

[Install]
WantedBy=multi-user.target
E
if [ ! -e "/etc/lab/kubeadm-$1.yaml" ]; then # a host of etcd alone is no node
	systemctl disable --now kubelet
	rm -r /usr/lib/systemd/system/kubelet.service* /etc/kubernetes
fi
systemctl daemon-reload
systemctl enable --now etcd
