#!/bin/sh
# Ends the processes that hold the lock for one run: end-lock.sh PREFIX
# The lists of that run's commands have paths that begin with PREFIX; see lock_commands.go.
. ./end.sh
for list in "$1"*; do
	read -r kind holder <"$list" || continue
	if [ "$kind" = lock ] && [ -n "$(living "$holder")" ]; then kill -s KILL "${holder%/*}"; fi
done 2>/dev/null
exit 0
