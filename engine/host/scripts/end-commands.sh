# shellcheck shell=sh
# Functions of lock.sh that end the commands of a run that has lost its lock; see lock_commands.go.
# shellcheck disable=SC2046,SC2086 # split lists of processes
. ./end.sh

# Ends one command: end_command MARK WRAPPER. If its wrapper is gone, the command is being ended already, and gets the
# time for that. The number of its process group may belong to other processes by then.
end_command() {
	group=
	if [ -n "$(living "$2")" ]; then
		read -r _ _ _ _ group _ <"/proc/${2%/*}/stat"
	else
		await 5 $(family "$1")
	fi
	[ "${group:-0}" -gt 1 ] || group=
	end "$1" "$group"
}

# Ends the unfinished commands in a list, and prints the processes that are left.
end_listed() {
	awk '
		$1 == "start" && NF == 3 { wrapper[$2] = $3 }
		$1 == "exit" { delete wrapper[$2] }
		END { for (mark in wrapper) print mark, wrapper[mark] }
	' <"$1" | while read -r mark wrapper; do
		end_command "$mark" "$wrapper" 4>&1 &
	done
} 2>/dev/null

# Ends the commands in some lists, and removes those. Each list is first renamed, so that no further command starts.
end_commands() {
	for old in "$@"; do
		[ -f "$old" ] || continue
		closed=${old%.closed}.closed
		mv -f -- "$old" "$closed" 2>/dev/null || closed=$old
		left=$(exec 9>&- && end_listed "$closed" | sed -n '1s/^[^ ]* //p')
		[ -z "$left" ] || die "the process $left of an interrupted run cannot be ended; try again when it has exited"
		rm -f -- "$closed"
	done
}
