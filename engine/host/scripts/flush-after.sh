#!/bin/sh
# Runs a program. If that succeeds, it flushes some paths, and each directory above them that is new or has changed.
#
#	flush-after.sh COUNT PATH... PROGRAM ARGUMENT...
. ../../script/scripts/flush.sh
count=$1
shift

# Only before the program has run is it known which directories are missing. They are put in front of the paths.
left=$count
for above; do
	[ "$left" -gt 0 ] || break
	left=$((left - 1))
	while [ "$above" != "${above%/*}" ]; do
		above=${above%/*}
		set -- "$above/" "$@"
		count=$((count + 1))
		[ ! -d "$above/" ] || break
	done
done

(shift "$count" && exec "$@") || exit

for word; do
	shift
	[ "$count" -le 0 ] || set -- "$@" "$word"
	count=$((count - 1))
done
flush "$@"
