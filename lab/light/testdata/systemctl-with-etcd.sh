#!/bin/sh
# Stands in for systemctl on a light host that has units of etcd. The other stand-in gets all other units.
#
#	systemctl-with-etcd.sh COMMAND [FLAG...] UNIT
for unit; do :; done
unit=${unit%.service}
state=/run/light/$unit.unit
case $1:$unit in
show:etcd | show:etcd-events)
	read -r _ started <"$state"
	printf '%s\n' LoadState=loaded ActiveState=active SubState=running UnitFileState=enabled \
		"InvocationID=$started" "ExecMainStartTimestampMonotonic=$started"
	;;
restart:etcd | restart:etcd-events)
	if [ -e "$state" ]; then
		read -r pid _ <"$state"
		kill -s KILL "$pid"
	fi
	started=$(awk '{ printf "%.0f\n", ($1 + 0.02) * 1e6 }' /proc/uptime)
	# The lock makes the new process wait until the old one has ended.
	# shellcheck disable=SC2016 # The inner shell expands these.
	setsid sh -ac '. "/etc/$1.env"; exec flock --no-fork "/etc/$1.env" etcd' sh "$unit" </dev/null >"/var/log/$unit.log" 2>&1 &
	echo "$! $started" >"$state"
	;;
*) exec /usr/local/bin/systemctl-without-etcd "$@" ;;
esac
