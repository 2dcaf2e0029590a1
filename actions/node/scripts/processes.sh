#!/bin/sh
# Describes the processes with certain names, for a host without a tool for its container runtime.
#
#	processes.sh PROC NAME...
#
# PROC is the directory /proc. The first line has the host's uptime and its clock, in seconds. Each
# process has a line that begins with "process", followed by lines about it. Of its arguments, only
# those that name a file are printed, because others may be secrets.
. ../../../engine/script/scripts/uptime.sh
proc=$1
shift
names=$(printf '%s\n' "$@")
printf 'clock %s %s\n' "$(kernel_uptime)" "$(date +%s.%N)"
cd -- "$proc" 2>/dev/null || exit 0
printf '%s/comm\n' [0-9]* | xargs grep -lsxF -e "$names" | while read -r file; do
	pid=${file%/comm}
	{ read -r name <"$file" && read -r stat <"$pid/stat"; } || continue # It has ended.
	printf 'process %s %s\nstat %s\n' "$pid" "$name" "${stat##*) }"
	# shellcheck disable=SC3067 # dash, bash and busybox have -O
	if [ -O "$pid" ]; then echo ours; fi
	sed 's/^[^:]*:[^:]*:/cgroup /' "$pid/cgroup"
	tr '\n\0' ' \n' <"$pid/cmdline" | sed -n 's/^--[a-z0-9-]*=//; s|^/|file /|p'
done 2>/dev/null
exit 0
