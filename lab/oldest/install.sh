#!/bin/sh
# Usage: install.sh CACHE
#
# Installs the oldest programs of conda-forge into a directory below CACHE, unless they are there already, and prints
# that directory. As on CentOS 7, its sh is bash and its awk is gawk. Its directory bin also gets the stand-ins.
set -eu
packages='bash=4.4.18 coreutils=8.31 findutils=4.6.0 gawk=5.0.1 kubernetes-client=1.17.2 openssl=1.0.2k sed=4.2.2 tar=1.32'
standins=$(dirname "$0")/standins
mkdir -p "$1"
cache=$(cd "$1" && pwd)
prefix=$cache/programs-$(cat "$0" "$standins"/* | sha256sum | cut -c 1-12)

exec 9>"$cache/lock"
flock 9
if [ ! -e "$prefix/complete" ]; then
	if ! command -v micromamba >/dev/null 2>&1; then
		echo "the oldest programs come from conda-forge; install micromamba" >&2
		exit 1
	fi
	echo "installing: the oldest programs in $prefix" >&2
	umask 022
	rm -rf "$prefix"
	# shellcheck disable=SC2086 # This is a list.
	micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge $packages >&2
	ln -s bash "$prefix/bin/sh"
	ln -s gawk "$prefix/bin/mawk" # Certbook would prefer the mawk of this machine.
	mv "$prefix/bin/openssl" "$prefix/bin/openssl-packaged"
	cp "$prefix/ssl/openssl.cnf" "$prefix/bin/"
	install "$standins"/* "$prefix/bin/"
	: >"$prefix/complete"
fi
printf '%s\n' "$prefix"
