#!/bin/sh
# Runs command lines in sequence: shell.sh SAY [MARKER LINE]...
#
# For each one it reads its length in bytes, an unpredictable marker, and the line. After running
# it, it prints the marker and the exit status on both streams. SAY is for ready.sh.
#
# The first shell of a connection has more arguments: it prints what hello.sh does, and runs some
# lines before it reads others. They need no wrapper (wrap.sh), as they end by themselves.
. ./ready.sh
shift

# Runs SCRIPT ARGUMENT... in a subshell, which takes less than half the time of another sh. It has no
# wrapper, because it ends by itself. The script has none of the variables of this file and hello.sh.
script() (
	. ./environment.sh
	unset code size mark name id
	eval "shift
$1"
)

run() {
	eval "$2"
	code=$?
	printf '\001%s %d\n' "$1" "$code"
	printf '\001%s %d\n' "$1" "$code" >&2
}
if [ $# -gt 0 ]; then
	(
		. ./environment.sh
		. ./hello.sh
		while [ $# -gt 0 ]; do
			run "$1" "$2"
			shift 2
		done
	) </dev/null
fi
while read -r size mark; do
	run "$mark" "$(head -c "$size")"
done
