#!/bin/sh
# This stands in for docker in the tests of the workflow. It has the commands run and stop, and the image certbook.
#
# A container is a process of certbook in a session of its own, so it outlives its client as a real one does. It holds
# a lock on the file $CONTAINERS/NAME, which has its process ID.
set -eu

fail() {
	echo "docker: $1" >&2
	exit 125
}

if [ "$1" = stop ]; then # docker stop -t SECONDS NAME
	flock -n "$CONTAINERS/$4" true && fail "no such container: $4"
	kill -TERM "$(cat "$CONTAINERS/$4")"
	exec flock -w "$3" "$CONTAINERS/$4" true
fi

shift
name=unnamed-$$ mounted='' pull=missing
export CERTBOOK_RUN_DIR="$PWD/runs" # This is /work/runs in the image.
while [ "$1" != certbook ]; do
	case $1 in
	--rm) shift && continue ;;
	--name) name=$2 ;;
	-e) export "${2?}" ;;
	-v) mounted="$mounted ${2%%:*}" ;;
	--pull) pull=$2 ;;
	--network | --user) ;;
	*) fail "unknown flag $1" ;;
	esac
	shift 2
done

[ "$pull" = never ] || fail "a missing image would be pulled from Docker Hub"

lasts=false
for directory in $mounted; do
	case $CERTBOOK_RUN_DIR in "$directory"/*) lasts=true ;; esac
done
$lasts || fail "$CERTBOOK_RUN_DIR would vanish with the container"

exec 9>>"$CONTAINERS/$name"
flock -n 9 || fail "the name $name is in use"
# shellcheck disable=SC2016 # The inner shell expands these.
setsid --fork --wait sh -c 'echo $$ >"$0" && exec "$@"' "$CONTAINERS/$name" "$@"
