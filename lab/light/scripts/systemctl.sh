#!/bin/sh
# Stands in for systemctl on a light host, whose only unit is the kubelet. A restart of it only notes the time.
#
#	systemctl.sh COMMAND [FLAG...] UNIT
for unit; do :; done
case $1:${unit%.service} in
show:kubelet)
	read -r started </run/light/kubelet
	printf '%s\n' LoadState=loaded ActiveState=active SubState=running UnitFileState=enabled \
		"InvocationID=$started" "ExecMainStartTimestampMonotonic=$started"
	;;
show:*) printf '%s\n' LoadState=not-found ActiveState=inactive SubState=dead ;;
restart:kubelet) awk '{ printf "%.0f\n", ($1 + 0.02) * 1e6 }' /proc/uptime >/run/light/kubelet ;;
daemon-reload:* | list-*) ;;
*)
	echo "this stand-in for systemctl cannot do this: $*" >&2
	exit 1
	;;
esac
