#!/bin/sh
# Writes the description of a copy to FILE, and renames the copy once both are on disk.
#
#	finish.sh NEW-DIRECTORY COPY FILE DESCRIPTION
set -eu
. ../../../engine/script/scripts/flush.sh
umask 077
printf '%s\n' "$4" >"$3"
sync -f -- "$1" 2>/dev/null || sync # One call for the whole file system is faster than one for each file of a tree.
mv -T -- "$1" "$2"
flush "${2%/*}"
