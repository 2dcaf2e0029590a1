#!/bin/sh
# Removes a file or link. If KEPT is not empty, it is saved there first, and added to LIST as NAME.
#
#	remove.sh FILE KEPT LIST NAME
set -eu
. ../../script/scripts/copy-entry.sh
. ../../script/scripts/flush.sh
. ./record.sh
umask 077
[ -e "$1" ] || [ -L "$1" ] || exit 0
if [ -n "$2" ]; then
	mkdir -p -- "${2%/*}"
	make_record "${3%/*}"
	real_path "$1"
	old_details "$(stat -c "$attributes" -- "$1")"
	[ -e "$2" ] || [ -L "$2" ] || copy_entry "$1" "$2"
	if [ -L "$1" ]; then sum='link'; else sum=$(sha256sum <"$1"); fi
	next_order "${3%/*}"
	printf '%s\t%s\t-\t%s\nat %s\norder %s\n%s' "$now" "${sum%% *}" "$4" "$real" "$order" "$details" >>"$3"
	flush "$2" "$3"
fi
rm -f -- "$1"
