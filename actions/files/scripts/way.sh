#!/bin/sh
# Prints why a file in a home directory cannot be written: "none" if there is no home directory,
# "out PATH" if links lead out of it, "closed PATH" if a file or directory is not writable,
# "file PATH" if a file is in the place of a directory.
# Prints "same" if it is a link to the file to copy, and nothing if there is no problem. Runs with the
# user's own rights.
#
#	way.sh HOME FILE-IN-IT FILE-TO-COPY
home=$(readlink -m -- "$1")
real=$(readlink -m -- "$home/$2")
case $real in
"$(readlink -m -- "$3")")
	printf same
	exit
	;;
"${home%/}"/*) ;;
*)
	printf 'out %s' "$real"
	exit
	;;
esac
[ -d "$home" ] || {
	printf none
	exit
}
dir=${real%/*}
while [ -n "$dir" ] && [ ! -e "$dir" ]; do dir=${dir%/*}; done
if [ -e "$real" ] && [ ! -w "$real" ]; then
	printf 'closed %s' "$real"
elif [ ! -d "$dir/" ]; then
	printf 'file %s' "$dir"
elif [ ! -w "$dir" ]; then
	printf 'closed %s' "$dir"
fi
