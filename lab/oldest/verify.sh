#!/bin/sh
# Fails unless the PATH leads to the programs of install.sh. Tests let Certbook run this script.
expect() {
	text=$1
	shift
	case $("$@" 2>&1) in *"$text"*) return ;; esac
	printf '%s does not print %s\n' "$*" "$text" >&2
	exit 1
}
expect 'version 4.4.18' sh --version
expect 'Awk 5.0.1' awk --version
expect 'Awk 5.0.1' mawk --version
expect 8.31 stat --version
expect 8.31 mv --version
expect 4.6.0 find --version
expect 4.2.2 sed --version
expect 1.32 tar --version
expect 1.0.2k openssl version
for program in setpriv sync systemctl; do
	expect 'stands in' head -n 2 "$(command -v $program)"
done
