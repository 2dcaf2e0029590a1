#!/bin/sh
# Appends standard input to a file in the directory of a step, and marks the directory of the run as Certbook's.
#
#	append.sh DIRECTORY NAME
#
# Each line that begins with a tab gets a time of its own in front of that, and is followed by its order.
set -eu
. ../../../../../engine/script/scripts/flush.sh
. ../../../../../engine/script/scripts/next-order.sh
umask 077
make_directory "$1"
: >"${1%/*}/.certbook-backup"
next_order "$1"
tab=$(printf '\t')
while IFS= read -r line; do
	case $line in
	"$tab"*)
		now=$((now + 1))
		printf '%s\norder %s\n' "$now$line" "$order"
		;;
	*) printf '%s\n' "$line" ;;
	esac
done >>"$1/$2"
flush "$1/$2" "$1" "${1%/*}/" ${order_file:+"$order_file"}
