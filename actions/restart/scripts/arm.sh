#!/bin/sh
# Starts a process on the host that moves a file back after some time if nobody else has. Prints
# the arguments for disarm.sh to cancel it.
#
#	arm.sh PARKED HOME SECONDS UNIT
#
# UNIT is the name for a systemd unit, "" for a plain process. systemd may kill plain processes
# when their SSH session ends (KillUserProcesses).
#
# dd takes the place of flush, because systemd would expand the variables in that function.
set -eu
# shellcheck disable=SC2016 # the variables are the inner sh's
undo='sleep "$3"; if [ -e "$1" ] && [ ! -e "$2" ]; then mv -T -- "$1" "$2" && dd if=/dev/null of="$2" conv=notrunc,fsync; fi'
if [ -n "$4" ] && [ -d /run/systemd/system ] && command -v systemd-run >/dev/null 2>&1; then
	systemd-run --quiet --unit="$4" sh -c "$undo" sh "$1" "$2" "$3"
	printf 'unit %s\n' "$4"
else
	setsid sh -c "$undo" sh "$1" "$2" "$3" >/dev/null 2>&1 </dev/null &
	# It can only be canceled once it leads a process group. With -s, busybox accepts no --, and
	# dash accepts no group without it.
	while kill -0 "$!" && ! kill -0 "-$!"; do :; done 2>/dev/null
	printf 'process %s\n' "$!"
fi
