# shellcheck shell=sh
# Functions that find and end the commands of a run that has lost its lock; see lock_commands.go.
# shellcheck disable=SC2046,SC2086 # split lists of processes
. ./end.sh

# Prints the process group of a process: group_of NUMBER/START
group_of() { sed 's/^.*) . [0-9]* //; s/ .*//' "/proc/${1%/*}/stat"; }

# Ends one command: end_command KIND MARK PROCESS NOTE. If its process is gone, the command may be being ended already, and
# gets the time for that. The number of its process group may belong to other processes by then.
end_command() {
	group= note=
	if [ -n "$(living "$3")" ]; then
		note=$4 # If the command had ended earlier, somebody may have changed its files since.
		group=$(group_of "$3")
	else
		await 5 $(family "$2")
		[ "$1" != local ] || return 0 # The command has exited while its run was suspended.
	fi
	[ "${group:-0}" -gt 1 ] || group=
	end "$2" "$group" "$note"
}

# Prints the lines of a list that name its unfinished commands.
unfinished_in() {
	awk '
		($1 == "start" || $1 == "local") && NF >= 3 { unfinished[$2] = $0 }
		$1 == "exit" { delete unfinished[$2] }
		END { for (mark in unfinished) print unfinished[mark] }
	' <"$1"
}

# Ends the unfinished commands in a list, and prints the processes that are left.
end_listed() {
	unfinished_in "$1" | while read -r kind mark process note; do
		end_command "$kind" "$mark" "$process" "$note" 4>&1 &
	done
} 2>/dev/null

# Prints the lines of a list that have the exit code of a command that has ended by itself.
own_exit_codes() {
	awk '
		$1 == "cut" { was_cut[$2] = 1 }
		$1 == "code" && NF == 3 {
			was_killed = $3 > 128
			may_be_due_to_cut = $3 != 0 && ($2 in was_cut)
			if (!was_killed && !may_be_due_to_cut) print
		}
	' <"$1"
}

# Ends the commands in the lists of earlier sessions, and removes those: end_commands OWN-LIST LIST...
# Each list is first renamed, so that no further command starts. Its exit codes move to OWN-LIST, which may be empty.
end_commands() {
	own=$1
	shift
	for old in "$@"; do
		if [ ! -f "$old" ] || [ "$old" = "$own" ]; then continue; fi
		closed=${old%.closed}.closed
		mv -f -- "$old" "$closed" 2>/dev/null || closed=$old
		left=$(exec 9>&- && end_listed "$closed" | sed -n '1s/^[^ ]* //p')
		[ -z "$left" ] || die "the process $left of an interrupted run cannot be ended; try again when it has exited"
		own_exit_codes "$closed" 2>/dev/null >>"${own:-/dev/null}"
		rm -f -- "$closed"
	done
}
