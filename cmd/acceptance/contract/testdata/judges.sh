# shellcheck shell=sh
# Functions for the scripts of the cases. None of them uses Certbook.
umask 022

# put FILE LINE writes a file, and makes its directory.
put() { mkdir -p "$(dirname "$1")" && printf '%s\n' "$2" >"$1"; }

# has FILE TEXT compares the content of a file, without its last line breaks.
has() { test -f "$1" && test "$(cat "$1")" = "$2"; }

# stat_is FORMAT FILE VALUE
stat_is() { test "$(stat -L -c "$1" "$2")" = "$3"; }

# field NAME KUBECONFIG decodes an embedded certificate.
field() { sed -n "s/^ *$1-data: //p" "$2" | tr -d '"' | base64 -d; }

# x509 FILE OPTION... runs openssl on a certificate, or on that of a kubeconfig.
x509() {
	file=$1
	shift
	case $file in
	*.crt | *.pem) cat "$file" ;;
	*) field client-certificate "$file" ;;
	esac | openssl x509 -noout "$@"
}

# subject_is FILE SUBJECT
subject_is() { test "$(x509 "$1" -subject -nameopt RFC2253 | sed 's|^subject= *||')" = "$2"; }

# lasts FILE DAYS succeeds if a certificate expires within a day of that time.
lasts() { x509 "$1" -checkend $((($2 - 1) * 86400)) && ! x509 "$1" -checkend $((($2 + 1) * 86400)); }

# requested LINE looks for the first line of the last request, or for one of its headers.
requested() { grep -qxF "$1" ../request; }

# logged_kubectl makes kubectl add its arguments to ../kubectl-arguments. The sandbox keeps ConfigMaps and Secrets in ../objects.
logged_kubectl() {
	mkdir -p usr/local/bin
	cat >usr/local/bin/kubectl <<-END
		#!/bin/sh
		printf '%s\n' "\$*" >>"$PWD/../kubectl-arguments"
		exec "$PWD/usr/bin/kubectl" "\$@"
	END
	chmod 755 usr/local/bin/kubectl
}

# started UNIT tells the sandbox that a unit was started just now, and so has read all files.
started() { mkdir -p run/demo && awk '{ printf "1 %s", $1 }' /proc/uptime >"run/demo/$1.service"; }

# other_cluster KUBECONFIG puts the entries of another cluster into a kubeconfig, with a token.
other_cluster() {
	sed -i 's|^clusters:$|&\n- name: cloud\n  cluster: {server: "https://cloud.example"}|
		s|^users:$|&\n- name: cloud\n  user: {token: first-token}|
		s|^contexts:$|&\n- name: cloud\n  context: {cluster: cloud, user: cloud}|' "$1"
}

# of_other_cluster KUBECONFIG prints the values of those entries, and the current context.
of_other_cluster() { grep -oE 'cloud\.example|(first|second)-token|(cluster|user|current-context): "?cloud' "$1"; }

# sign_request REQUEST CA EXTENSIONS writes the certificate for a request next to it.
sign_request() {
	printf '%s\n' "$3" >../extensions
	openssl x509 -req -in "$1" -CA "$2.crt" -CAkey "$2.key" -set_serial 4711 -days 300 -extfile ../extensions -out "${1%.csr}.crt"
}

# their_secret gives the sandbox a Secret with a label, and with the keys mine ("old") and theirs ("one").
their_secret() {
	put ../objects/secret.default.shared.json '{"apiVersion": "v1", "kind": "Secret", "data": {"mine": "b2xk", "theirs": "b25l"},
		"metadata": {"name": "shared", "namespace": "default", "resourceVersion": "1", "labels": {"team": "ops"}}}'
}
