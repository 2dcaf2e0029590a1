#!/bin/sh -e
# Installs the archive of etcd-certs.sh from standard input: all of it on a member of etcd, and
# on another master only what is its own.
#
#	etcd-copies.sh [HOST MASTER...]
. ./in-node.sh
id etcd >/dev/null 2>&1 || useradd -r -s /usr/sbin/nologin etcd
mkdir -p /etc/ssl/etcd/ssl
cd /etc/ssl/etcd/ssl
if [ $# = 0 ]; then
	tar -xf -
else
	own=$1
	shift
	tar -xf - ./ca.pem "./node-$own.pem" "./node-$own-key.pem"
	for other; do
		[ "$other" != "$own" ] || continue
		ln -sf "$PWD/node-$own.pem" "node-$other.pem"
		ln -sf "$PWD/node-$own-key.pem" "node-$other-key.pem"
	done
fi
chown -R etcd:root .
chmod 700 .
chmod 640 ./*.pem
