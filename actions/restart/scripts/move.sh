#!/bin/sh
# Moves a manifest. After a power cut at any moment, at least one of the two names has its whole content.
#
#	move.sh FILE NEW-NAME
#
# To another file system, mv would remove the file before its copy is on disk.
set -eu
. ../../../engine/script/scripts/copy-entry.sh
. ../../../engine/script/scripts/flush.sh
part=${2%/*}/.certbook.moving.${2##*/}.certbook-new # The kubelet ignores a name that begins with a dot.
rm -f -- "$part"
trap 'rm -f -- "$part"' EXIT
if ln -- "$1" "$part" 2>/dev/null; then # This only works where a file can be renamed.
	rm -f -- "$part"
	mv -T -- "$1" "$2"
else
	copy_entry "$1" "$part"
	flush "$part"
	mv -T -- "$part" "$2"
	flush "${2%/*}/"
	rm -f -- "$1"
fi
flush "${2%/*}/" "${1%/*}/"
