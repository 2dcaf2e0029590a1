#!/bin/sh
# Stands in for crictl on a light host. Each running container has the files ID.json and ID.pid in /run/light.
#
#	crictl.sh [--runtime-endpoint URL] [--timeout TIME] version
#	crictl.sh [--runtime-endpoint URL] [--image-endpoint URL] ps -o json
#	crictl.sh [--runtime-endpoint URL] stop -t SECONDS ID
#	crictl.sh [--runtime-endpoint URL] [--image-endpoint URL] exec ID PROGRAM ARGUMENT...
[ "$1" != --runtime-endpoint ] || shift 2
[ "$1" != --image-endpoint ] || shift 2
[ "$1" != --timeout ] || shift 2
case $1 in
version) echo "RuntimeName: containerd" ;;
ps)
	separator=
	printf '{"containers": ['
	for file in /run/light/*.json; do
		if read -r container 2>/dev/null <"$file"; then
			printf '%s%s' "$separator" "$container"
			separator=,
		fi
	done
	echo ']}'
	;;
stop)
	read -r pid <"/run/light/$4.pid" || exit
	: >"/run/light/$4.stopped"
	# No test looks at how a server shuts down, so it gets no time for that.
	kill -KILL "$pid"
	while [ -e "/run/light/$4.json" ]; do sleep 0.1; done
	;;
exec)
	shift 2
	exec "$@"
	;;
*)
	echo "this stand-in for crictl has no command $1" >&2
	exit 1
	;;
esac
