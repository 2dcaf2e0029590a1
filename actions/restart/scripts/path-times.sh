#!/bin/sh
# Prints the times of all directory entries that lead to a file: the file, the directories above it, and the symbolic
# links among them with their targets. Each entry has a line with its mode in hexadecimal, its mtime and its ctime, and
# then such a line for its directory. A NUL ends the lines of each file.
#
#	path-times.sh ROOT-DIRECTORY FILE...
root=${1%/}
shift

# walk prints the lines for a path. Its second argument counts the links so far, of which the kernel follows 40.
walk() (
	entry=$1 links=$2
	set --
	while [ -n "$entry" ] && [ "$entry" != "$root" ]; do
		parent=${entry%/*}
		case ${entry##*/} in
		'' | . | ..) ;;
		*) set -- "$@" "$entry" "$parent/" ;;
		esac
		if [ -L "$entry" ] && [ "$links" -lt 40 ]; then
			target=$(readlink -- "$entry")
			case $target in
			/*) walk "$root${target#"$root"}" $((links + 1)) || exit ;;
			*) walk "$parent/$target" $((links + 1)) || exit ;;
			esac
		fi
		entry=$parent
	done
	[ $# = 0 ] || TZ=UTC stat -c '%f,%y,%z' -- "$@"
)

for file; do
	case $file in /*) walk "$file" 0 || exit ;; esac
	printf '\0'
done
