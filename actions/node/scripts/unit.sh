#!/bin/sh
# Prints properties of a systemd unit, the uptime, and the current time in seconds. systemd reports
# when a service was started only in whole seconds, but also in microseconds since boot.
#
#	unit.sh UNIT
. ./uptime.sh
systemctl show -p LoadState,ActiveState,SubState,UnitFileState,CanReload,InvocationID,ExecMainStartTimestampMonotonic -- "$1" || exit
printf 'Uptime=%s\n' "$(kernel_uptime)"
date +Now=%s.%N
