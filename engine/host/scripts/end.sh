# shellcheck shell=sh
# Functions that end a command and everything that it has started: with SIGTERM, and with
# SIGKILL a little before grace (transport.go) is over.
# shellcheck disable=SC2046,SC2086 # split lists of processes
. ./note-functions.sh
# Parents come first: a shell that outlives its child would go on with its next command.
family() { # MARK, prints NUMBER/START of each process
	{
		# With -F, the grep of busybox would stop at the first NUL byte.
		# shellcheck disable=SC2062 # the pattern is what grep reads; these are files
		printf '%s\n' "CERTBOOK_COMMAND=$1" | grep -ls -f - -- /proc/[0-9]*/environ
		grep -s . /proc/[0-9]*/stat
	} | awk '
		{ split($0, at, "/"); id = at[3] }
		at[4] == "environ" { of[id] = 1; next }
		sub(/^.*\) /, "") { parent[id] = $2; start[id] = $20 }
		function show(id) {
			if (!(id in of) || shown[id]++) return
			show(parent[id])
			print id "/" start[id]
		}
		END {
			for (more = 1; more;) {
				more = 0
				for (id in parent) if (!(id in of) && (parent[id] in of)) { of[id] = 1; more = 1 }
			}
			for (id in of) show(id)
		}'
}
living() { # NUMBER/START..., prints the numbers of those that are still running
	for one; do
		read -r stat <"/proc/${one%/*}/stat" || continue
		set -- ${stat##*) }
		[ "$1" = Z ] || [ "${20}" != "${one#*/}" ] || printf '%s ' "${one%/*}"
	done
}
identify() { # sets self to the NUMBER/START of this shell, which may be a subshell
	read -r self </proc/self/stat
	set -- ${self##*) }
	self=${self%% *}/${20}
}
await() { # SECONDS NUMBER/START...
	read -r now _ </proc/uptime
	until=$((${now%.*} + $1))
	shift
	while [ "${now%.*}" -lt "$until" ] && [ -n "$(living "$@")" ]; do
		sleep 0.2
		read -r now _ </proc/uptime
	done
}
end() { # MARK GROUP [NOTE]; MARK or GROUP may be empty
	if [ -z "$1" ]; then
		kill -s TERM -- "-$2"
		sleep 4 4>&-
		kill -s KILL -- "-$2"
		return
	fi
	all=$(family "$1")
	kill -s TERM ${2:+--} ${2:+"-$2"} $(living $all)
	await 4 $all
	all="$all $(family "$1")"
	kill -s KILL $(living $all)
	await 1 $all
	for left in $(living $all | tr ' ' '\n' | sort -u); do
		read -r _ name <"/proc/$left/status" && printf '\001certbook-left %s (%s)\n' "$name" "$left" >&4
	done
	note_left "${3:-}" # The caller may be in the group.
	[ -z "$2" ] || kill -s KILL -- "-$2"
}
