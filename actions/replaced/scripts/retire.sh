#!/bin/sh
# Copies files before their owner generates new ones, and lists them, with "*" for the unknown hash
# of the new version. A symbolic link is saved as a link, also if its target is gone.
#
#	retire.sh LIST [FILE COPY NAME]...
set -eu
. ../../../engine/script/scripts/copy-entry.sh
. ../../../engine/script/scripts/flush.sh
umask 077
list=$1 now=$(date +%s%N)
shift
mkdir -p -- "$(dirname -- "$list")"
while [ $# -gt 0 ]; do
	mkdir -p -- "$(dirname -- "$2")"
	[ -e "$2" ] || [ -L "$2" ] || copy_entry "$1" "$2"
	if [ -L "$1" ]; then sum='link'; else sum=$(sha256sum <"$1"); fi
	printf '%s\t%s\t*\t%s\n' "$now" "${sum%% *}" "$3" >>"$list"
	flush "$2" "$list"
	shift 3
done
