#!/bin/sh
# Stands in for systemctl, with one service that reads /srv/site/conf.d/*.cfg when it starts.
cd "${CERTBOOK_ROOT-}/srv" || exit
case $1 in
show)
	read -r started <control/started
	printf 'LoadState=loaded\nActiveState=active\nSubState=running\nExecMainStartTimestampMonotonic=%s\n' "$started"
	;;
restart)
	cat site/conf.d/*.cfg >control/loaded 2>/dev/null
	awk '{ printf "%.0f\n", $1 * 1000000 }' /proc/uptime >control/started
	;;
esac
