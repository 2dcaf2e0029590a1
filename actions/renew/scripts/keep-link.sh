#!/bin/sh
# Saves a link, or the file in its place, before it is replaced, and records it.
#
#	keep-link.sh LINK COPY LIST NAME
set -eu
. ../../../engine/script/scripts/copy-entry.sh
umask 077
mkdir -p -- "$(dirname -- "$2")" "$(dirname -- "$3")"
list=$3 name=$4
note() { printf '%s\t%s\tlink\t%s\n' "$(date +%s%N)" "$1" "$name" >>"$list"; }
if [ ! -L "$1" ] && [ ! -e "$1" ]; then
	note -
elif [ ! -L "$2" ] && [ ! -e "$2" ]; then
	copy_entry "$1" "$2"
	if [ -L "$1" ]; then note link; else
		sum=$(sha256sum <"$1")
		note "${sum%% *}"
	fi
fi
