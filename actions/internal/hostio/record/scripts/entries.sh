#!/bin/sh
# Prints the real directory of each path, followed by a NUL. Then it describes the paths that exist.
#
#	entries.sh ROOT PATH...
. ./describe.sh
for name; do
	shift
	resolve "${name%/*}"
	printf '%s\0' "$real"
	if [ -e "$root$name" ] || [ -L "$root$name" ]; then set -- "$@" ".$name"; fi
done
cd -- "$root/" || exit
[ $# = 0 ] || describe "$@" -maxdepth 0
