#!/bin/sh
# Gives a light host Kubespray's etcd in the place of kubeadm's: etcd.service with the same data, and
# etcd-events.service. The CA and its certificates end in ten days.
#
#	kubespray-etcd.sh
set -eu
[ -d /run/light ] || {
	echo "this is no light host" >&2
	exit 1
}
dir=/etc/ssl/etcd/ssl
mkdir -p "$dir" /etc/systemd/system
cd "$dir"
cat >/run/light/openssl.conf <<'END'
[req]
distinguished_name = name
[name]
[ca]
basicConstraints = critical, CA:TRUE
subjectKeyIdentifier = hash
[ssl_client]
extendedKeyUsage = clientAuth, serverAuth
basicConstraints = CA:FALSE
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid,issuer
subjectAltName = DNS:localhost, IP:127.0.0.1
END
request() {
	openssl ecparam -name prime256v1 -genkey -noout -out "$1-key.pem"
	name=$1
	shift
	openssl req -new -config /run/light/openssl.conf -key "$name-key.pem" -subj "/CN=etcd-$name" "$@"
}
request ca -x509 -extensions ca -days 10 -out ca.pem
for pair in member-m1 admin-m1 node-m1; do
	request "$pair" | openssl x509 -req -CA ca.pem -CAkey ca-key.pem -days 10 -extensions ssl_client -extfile /run/light/openssl.conf -out "$pair.pem"
done

unit() {
	printf '%s\n' '[Service]' "EnvironmentFile=/etc/$1.env" ExecStart=/usr/local/bin/etcd >"/etc/systemd/system/$1.service"
	{
		printf '%s\n' "ETCD_NAME=$(cat /etc/hostname)" "ETCD_DATA_DIR=/var/lib/$1" "ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:$2" \
			"ETCD_ADVERTISE_CLIENT_URLS=https://127.0.0.1:$2" "ETCD_LISTEN_PEER_URLS=https://127.0.0.1:$3" \
			"ETCD_INITIAL_ADVERTISE_PEER_URLS=https://127.0.0.1:$3" ETCD_UNSAFE_NO_FSYNC=true "ETCDCTL_CERT=$dir/admin-m1.pem"
		for side in ETCD ETCD_PEER; do
			printf '%s\n' "${side}_CLIENT_CERT_AUTH=true" "${side}_TRUSTED_CA_FILE=$dir/ca.pem" \
				"${side}_CERT_FILE=$dir/member-m1.pem" "${side}_KEY_FILE=$dir/member-m1-key.pem"
		done
	} >"/etc/$1.env"
}
unit etcd 2379 2380
unit etcd-events 2383 2382

cd /etc/kubernetes
rm -r manifests/etcd.yaml pki/etcd pki/apiserver-etcd-client.*
sed -e "s|=.*/etcd/ca.crt|=$dir/ca.pem|" -e "s|=.*/apiserver-etcd-client.crt|=$dir/node-m1.pem|" \
	-e "s|=.*/apiserver-etcd-client.key|=$dir/node-m1-key.pem|" manifests/kube-apiserver.yaml >/run/light/manifest
cat /run/light/manifest >manifests/kube-apiserver.yaml
