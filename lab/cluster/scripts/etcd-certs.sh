#!/bin/sh -e
# Issues etcd's certificates with the subjects and extensions that Kubespray gives them, and
# prints all files as an archive. An existing CA keeps its key, and without CA-END its certificate.
#
#	etcd-certs.sh END CA-END SANS NAME...
. ./in-node.sh
end=$1 ca_end=$2 sans=$3
shift 3
work=$(mktemp -d)
cd "$work"
mkdir ssl
: >index
cat >config <<E
[ca]
default_ca = lab
[lab]
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = names
[names]
commonName = supplied
[root]
basicConstraints = critical, CA:TRUE
subjectKeyIdentifier = hash
[leaf]
basicConstraints = CA:FALSE
extendedKeyUsage = clientAuth, serverAuth
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
subjectAltName = $sans
E
begin=$(date -u -d '2 years ago' +%Y%m%d%H%M%SZ)
issue() {
	name=$1
	shift
	[ -e "ssl/$name-key.pem" ] || openssl genrsa -out "ssl/$name-key.pem" 2048
	openssl req -new -key "ssl/$name-key.pem" -subj "/CN=etcd-$name" -out request
	openssl ca -batch -notext -config config -keyfile ssl/ca-key.pem -in request -out "ssl/$name.pem" -startdate "$begin" "$@"
}
[ ! -e /etc/ssl/etcd/ssl/ca.pem ] || cp /etc/ssl/etcd/ssl/ca.pem /etc/ssl/etcd/ssl/ca-key.pem ssl
[ -z "$ca_end" ] || issue ca -selfsign -extensions root -enddate "$ca_end" >&2
for leaf; do
	issue "$leaf" -cert ssl/ca.pem -extensions leaf -enddate "$end" >&2
done
[ -n "$ca_end" ] || touch -r /etc/ssl/etcd/ssl/ca.pem ssl/ca.pem
tar -C ssl -cf - .
rm -r "$work"
