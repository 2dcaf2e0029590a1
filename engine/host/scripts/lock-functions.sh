# shellcheck shell=sh
# Functions of lock.sh and read-lock.sh. $2 is the directory of the lock. Errors are printed on
# standard error, information about the lock on standard output.

. ./environment.sh
file=$2/lock
die() {
	printf '%s\n' "$1" >&2
	exit 1
}
tell() {
	content=$(head -c 4096 -- "$file" | base64 -w 0)
	printf '%s %s %s %s\n' "$1" "$(date +%s.%N)" "$(stat -c %.9Y -- "$file")" "$content"
}
