#!/bin/sh
# Appends standard input to a file in the directory of a step, and marks the directory of the run as Certbook's.
#
#	append.sh DIRECTORY NAME
#
# Each line that begins with a tab gets a time of its own in front of that.
set -eu
. ../../../../../engine/script/scripts/flush.sh
umask 077
mkdir -p -- "$1"
: >"${1%/*}/.certbook-backup"
now=$(date +%s%N) tab=$(printf '\t')
while IFS= read -r line; do
	case $line in "$tab"*)
		now=$((now + 1))
		line=$now$line
		;;
	esac
	printf '%s\n' "$line"
done >>"$1/$2"
flush "$1/$2" "$1"
