#!/bin/sh
# Removes old directories of runs next to RUN, the oldest first: run ids sort by time. Only removes
# directories with our mark.
#
#	prune.sh RUN KEEP MINUTES [list]
#
# Keeps at most KEEP of them (0: no limit), and none that is older than MINUTES (0: no limit). With
# list it only prints them, each followed by a NUL. RUN counts even if it does not exist yet, unless
# its name is "-".
set -eu
. ../../../engine/script/scripts/flush.sh
nl='
'
cd -- "${1%/*}"
me=${1##*/} n=0 old=
[ "$3" = 0 ] || old=$(find . -maxdepth 2 -path './*/.certbook-backup' -mmin "+$3")
[ "$me" = - ] || n=1
for d in *; do
	if [ -f "./$d/.certbook-backup" ] && [ "$d" != "$me" ]; then n=$((n + 1)); fi
done
for d in *; do
	if [ ! -f "./$d/.certbook-backup" ] || [ "$d" = "$me" ]; then continue; fi
	if [ "$2" = 0 ] || [ "$n" -le "$2" ]; then
		case $nl$old$nl in *"$nl./$d/.certbook-backup$nl"*) ;; *) continue ;; esac
	fi
	n=$((n - 1))
	if [ -n "${4-}" ]; then
		printf '%s\0' "$d"
	else
		rm -rf -- "./$d"
		flush .
	fi
done
