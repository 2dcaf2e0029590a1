#!/bin/sh
# Prints the process group of each command of one run that is still running: running.sh PREFIX
# The lists of that run's commands have paths that begin with PREFIX; see lock_commands.go.
. ./end-commands.sh
for list in "$1"*; do
	unfinished_in "$list" | while read -r _ _ process _; do
		[ -z "$(living "$process")" ] || group_of "$process"
	done
done 2>/dev/null
exit 0
