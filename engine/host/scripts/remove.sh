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
	make_directory "${2%/*}"
	make_record "${3%/*}"
	real_path "$1"
	old_details "$(stat -c "$attributes" -- "$1")"
	if [ ! -e "$2" ] && [ ! -L "$2" ]; then
		part=${2%/*}/.certbook-part
		rm -f -- "$part"
		copy_entry "$1" "$part"
		flush "$part"
		mv -T -- "$part" "$2"
	fi
	if [ -L "$1" ]; then sum='link'; else sum=$(sha256sum <"$1"); fi
	next_order "${3%/*}"
	printf '%s\t%s\t-\t%s\nat %s\norder %s\n%s' "$now" "${sum%% *}" "$4" "$real" "$order" "$details" >>"$3"
	flush_record "${3%/*}" "${2%/*}"
fi
rm -f -- "$1"
flush "$1"
