#!/bin/sh
# Prints the public keys of files with private keys, or "none" if openssl is missing. Private keys
# only pass through pipes and variables of this shell, never through files or arguments of programs.
#
#	keys.sh together|each LARGEST-SIZE KEYS.AWK FIRST.AWK PUBLIC.AWK FILE...
#
# together prints "key NUMBER" for each private key, with the number of its file among the
# arguments, and then what public.awk prints for each, in the same order. It takes a fifth of the
# time, because it runs openssl only once. That needs OpenSSL 1.1.1, and keys that openssl can read:
# if there are fewer results than keys, nothing tells which one is missing.
#
# each prints a line for each private key: the number of its file, and the public key as PEM with
# commas instead of line ends. The lines of a file are in order, the files are not. Four openssl run
# in parallel. Their lines cannot mix: bash writes each line by itself, and a pipe keeps what is
# written at once together.
#
# openssl reads no configuration, which takes a third of the time. In FIPS mode it does: that is
# where it finds the module that may handle keys.
# shellcheck disable=SC2086,SC2046 # lists are split at newlines (IFS)
command -v openssl >/dev/null 2>&1 || {
	echo none
	exit 0
}
how=$1 most=$2 prog=$3 first=$4 public=$5
shift 5
fips=
read -r fips 2>/dev/null <"${CERTBOOK_ROOT:-}/proc/sys/crypto/fips_enabled"
[ "$fips" = 1 ] || export OPENSSL_CONF=/dev/null
export LC_ALL=C
nl='
'
IFS=$nl
set -f
n=0 files=
for f; do
	n=$((n + 1))
	if [ -f "$f" ] && [ -r "$f" ]; then files=$files$n$nl$f$nl; fi
done
[ -n "$files" ] || exit 0
. ./awk.sh
set -- $($awk "$prog" "$most" $files)

if [ "$how" = together ]; then
	encoded=
	while [ "$1" != - ]; do
		printf 'key %s\n' "$1"
		[ "$2" = pem ] || encoded=$encoded$2${nl}Ck5FWFQK$nl # the line NEXT, for first.awk
		shift 2
	done
	{
		printf '%s\n' "$@"
		[ -z "$encoded" ] || printf %s "$encoded" | base64 -d 2>/dev/null | $awk "$first"
	} | openssl storeutl -keys -noout -text -passin pass: /dev/stdin 2>/dev/null | $awk "$public"
	exit 0
fi

# Without this, an openssl that cannot start would make every key look damaged.
why=$(openssl version 2>&1) || {
	printf 'openssl does not work on the host: %s\n' "$why" >&2
	exit 1
}

public() {
	file=$1 n=$2
	shift 2
	while [ "$1" != - ]; do
		if [ "$1" = "$n" ]; then
			if [ "$2" = pem ]; then
				key=$(openssl pkey -in "$file" -passin pass: -pubout 2>/dev/null)
			else
				key=$(printf %s "$2" | base64 -d 2>/dev/null | openssl pkey -passin pass: -pubout 2>/dev/null)
			fi
			line=$n
			for part in $key; do line=$line,$part; done
			[ "$line" = "$n" ] || printf '%s\n' "$line"
		fi
		shift 2
	done
}
{
	started=0 n=
	for word in $files; do
		if [ -z "$n" ]; then
			n=$word
			continue
		fi
		public "$word" "$n" "$@" &
		n= started=$((started + 1))
		[ $((started % 4)) != 0 ] || wait
	done
	wait
} | cat
