# shellcheck shell=sh
# Functions for the note about the files that a command creates; see leftovers.go.

# Calls a program with options and then the paths that match the pattern of a note: with_created NOTE PROGRAM OPTION...
with_created() (
	{ IFS= read -r root && IFS= read -r pattern; } <"$1" && cd -- "$root" || exit
	shift
	export LC_ALL=C TZ=UTC0
	IFS=
	# shellcheck disable=SC2086 # the pattern is expanded
	"$@" .$pattern
)

# Prints the name, the size and the time of some paths, and of all that is below them.
list_entries() {
	stat -L -c '%n %s %y' -- "$@"
	find -H "$@" -xdev -exec stat -c '%n %s %y' -- {} +
}

# Prints a line that changes with the content of the files, but not with their mode or owner: fingerprint NOTE
fingerprint() { with_created "$1" list_entries 2>/dev/null | LC_ALL=C sort | sha256sum; }

# Adds to a note what its command has left: note_left NOTE. The note may be "", or may not exist.
# shellcheck disable=SC2094 # only the first lines are read, and before anything is added
note_left() { [ ! -f "$1" ] || fingerprint "$1" >>"$1"; } 2>/dev/null
