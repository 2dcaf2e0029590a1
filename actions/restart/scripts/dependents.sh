#!/bin/sh
# Prints the running services that systemd stops together with a unit, directly or through each other.
#
#	dependents.sh UNIT
set -f
found=' '
while [ $# != 0 ]; do
	for unit in $(systemctl show -p RequiredBy,BoundBy,ConsistsOf -- "$1" | cut -d = -f 2-); do
		case $found in *" $unit "*) continue ;; esac
		if [ "${unit%.service}" != "$unit" ] && systemctl is-active -q -- "$unit"; then
			found="$found$unit "
			set -- "$@" "$unit"
		fi
	done
	shift
done
printf '%s\n' "$found"
