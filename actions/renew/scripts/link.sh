#!/bin/sh
# Makes a symbolic link refer to another file, atomically.
#
#	link.sh TARGET LINK
set -eu
. ../../../engine/script/scripts/flush.sh
rm -f -- "$2.certbook-new"
ln -s -- "$1" "$2.certbook-new"
mv -T -- "$2.certbook-new" "$2"
flush "${2%/*}/"
