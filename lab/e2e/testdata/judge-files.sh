#!/bin/sh -eu
# Lets openssl judge the certificates and keys of a node, and fails at the first that is wrong.
#
#	judge-files.sh NODE ADDRESS
node=$1
address=$2
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd /etc/kubernetes/pki

# fits CERTIFICATE KEY
fits() {
	[ "$(openssl x509 -in "$1" -noout -pubkey)" = "$(openssl pkey -in "$2" -pubout)" ] || fail "$1 does not fit $2"
}

# pair CA NAME FLAG... verifies NAME.crt and NAME.key.
pair() {
	ca=$1
	name=$2
	shift 2
	openssl verify -CAfile "$ca.crt" "$@" "$name.crt"
	fits "$name.crt" "$name.key"
}

fail() {
	echo "$1" >&2
	exit 1
}

client=/var/lib/kubelet/pki/kubelet-client-current.pem
openssl verify -CAfile ca.crt $client
fits $client $client
openssl x509 -in $client -noout -subject -nameopt RFC2253 | grep "CN=system:node:$node," || fail "the kubelet is another node"
[ "$(grep -c ": $client\$" ../kubelet.conf)" = 2 ] || fail "kubelet.conf does not refer to $client"
own=/var/lib/kubelet/pki/kubelet
if [ -e $own.crt ] || [ -e $own.key ]; then
	fits $own.crt $own.key
	openssl x509 -in $own.crt -noout -subject -nameopt RFC2253 | grep "CN=$node@" || fail "$own.crt is another node's"
fi
[ -e ../manifests/etcd.yaml ] || exit 0

pair ca apiserver -verify_ip "$address" -verify_hostname "$node"
pair ca apiserver -verify_ip "${address%.*}.10" # This is the load balancer.
pair ca apiserver-kubelet-client
pair front-proxy-ca front-proxy-client
pair etcd/ca apiserver-etcd-client
pair etcd/ca etcd/healthcheck-client
pair etcd/ca etcd/server -verify_ip "$address" -verify_hostname "$node"
pair etcd/ca etcd/peer -verify_ip "$address" -verify_hostname "$node"
for conf in admin controller-manager scheduler; do
	sed -n 's/.*client-certificate-data: //p' ../$conf.conf | base64 -d >"$work/$conf.crt"
	sed -n 's/.*client-key-data: //p' ../$conf.conf | base64 -d >"$work/$conf.key"
	pair ca "$work/$conf"
	grep -Eq "server: \"?https://($address|${address%.*}.10):" ../$conf.conf || fail "$conf.conf names another master"
done
