#!/bin/sh
# Saves the old version of a user's file, and adds it to the list of replaced files, like
# write.sh. It reads the old version from standard input.
#
#	keep.sh DIRECTORY FILE USER OLD-HASH NEW-HASH SIZE MODE OWNER NEW-MODE
#
# A hash is "-" if there is no such version.
set -eu
. ../../script/scripts/flush.sh
. ./record.sh
umask 077
save=$1 name=$2 user=$3 old=$4 new=$5 size=$6 mode=$7 owner=$8 new_mode=$9
make_directory "$save${name%/*}"
make_record "$save"
kept=$save$name
if [ "$old" != - ] && [ ! -e "$kept" ]; then
	cat >"$kept.certbook-new"
	[ "$(stat -c %s -- "$kept.certbook-new")" = "$size" ] || {
		echo "the old version is incomplete" >&2
		exit 1
	}
	chown -- "$owner" "$kept.certbook-new"
	chmod -- "$mode" "$kept.certbook-new"
	flush "$kept.certbook-new"
	mv -T -- "$kept.certbook-new" "$kept"
fi
next_order "$save"
printf '%s\t%s\t%s\t%s\t%s\norder %s\n' "$now" "$old" "$new" "$user" "$name" "$order" >>"$save/.certbook-files"
[ "$new" = - ] || printf 'now %s\n' "$new_mode" >>"$save/.certbook-files"
flush_record "$save" "$save${name%/*}"
