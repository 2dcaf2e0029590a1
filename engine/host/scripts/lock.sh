#!/bin/sh
# Holds a machine's lock: a flock on a file that contains its owner.
#
#	lock.sh SAY DIRECTORY WAIT PATIENCE LINE MARKED-LINE TURN PROGRAMS [IF-FULL [LIST]]
#
# SAY is for ready.sh; times are in seconds. The script first checks that a run could work here
# with PROGRAMS. If TURN is "check", that is all, and with "programs" it does not try the disk either.
# If it is "wait", the script then waits for a line.
# If IF-FULL is "go-on" and the disk is full, the lock is only the flock, and its file stays empty.
# LIST is the file for the commands that run under this lock; see lock_commands.go.
# It first prints one of these lines:
#
#	unfit ...                  a run could not work here, see unfit.sh; the script ends
#	held CLOCK MTIME CONTENT   another process holds the lock; the script ends
#	left CLOCK MTIME CONTENT   another run has abandoned it; expects "take" or "mark"
#	locked                     it holds the lock now
#
# Then it answers "beat", "mark" (changes have started) and "hold" (does it still hold the lock?)
# with "alive". It answers "code ID" with the exit code of that command, or with an empty line.
# "free" empties the file, "back" restores it as it was found, and both are answered with "freed".
#
# CONTENT is base64. At the end of its input, or if it receives nothing but "hold" for PATIENCE
# seconds, it exits without changing the file, which is then an abandoned lock.
#
# The file is emptied, not removed, so that its name always refers to the locked file. Programs
# that may outlive the script do not have the file open (9>&-). dd syncs only that file. sync can
# only do that since coreutils 8.24, and would otherwise block if any file system of the host does.
. ./ready.sh
. ./lock-functions.sh
. ./end-commands.sh

dir=$2 wait=$3 patience=$4 line=$5 marked=$6 turn=$7 programs=$8 if_full=${9:-} list=${10:-}
. ./unfit.sh
[ ! -e "$file" ] || [ -f "$file" ] || die "$file is not a regular file"
[ "$turn" != check ] || exit 0
[ "$turn" != wait ] || read -r _ || exit 0
# shellcheck disable=SC2174 # its parent directories are not ours
[ -d "$dir" ] || mkdir -p -m 700 -- "$dir" || exit 1
umask 077
(: >>"$file") 2>/dev/null || die "cannot write $file; runs that change something need root"
chmod 600 -- "$file" && exec 9>>"$file" || exit 1
# Waits for a request. It answers "hold" itself, because that comes before each change and should
# not need new processes.
exec 3>&1
# shellcheck disable=SC2016 # these are variables of the inner sh
hear() {
	exec timeout --foreground "$patience" sh -c '
		while read -r word; do
			if [ "$word" != hold ] || ! [ "$1" -ef "$2" ]; then
				printf "%s\n" "$word"
				exit
			fi
			echo alive >&3
		done
		exit 1' sh "$file" "/proc/$$/fd/9" 9>&- 2>/dev/null
}
# shellcheck disable=SC2154 # unfit.sh sets is_full
keep() {
	[ -z "$is_full" ] || [ -z "$1" ] || return 0
	why=$(exec 9>&- && { [ -z "$1" ] || printf '%s\n' "$1"; } | dd of="$file" conv=fsync 2>&1) ||
		die "cannot write $file: $(printf '%s\n' "$why" | sed -n '1s/.*: //p')"
}
flock -w "$wait" 9 || {
	tell held
	exit 0
}
if [ -n "$list" ]; then
	identify
	printf 'lock %s\n' "$self" 2>/dev/null >"$list" || [ -e "$list" ] || die "cannot write $list"
fi
found=
if [ -s "$file" ]; then
	found=$(head -c 4096 -- "$file") last_seen=$(stat -c %.9Y -- "$file")
	tell left
	case $(hear) in
	take) ;;
	mark) line=$marked ;;
	*)
		rm -f -- "$list"
		exit 0
		;;
	esac
fi
end_commands "$list" "$dir"/commands-*
keep "$line"
echo locked
while :; do
	word=$(hear) || die "no heartbeat from the run's process"
	# shellcheck disable=SC3013 # dash, bash and busybox have -ef
	[ "$file" -ef "/proc/$$/fd/9" ] || die "$file was removed or replaced"
	[ -z "$list" ] || [ -e "$list" ] || die "$list was removed"
	case $word in
	beat) touch -c -- "$file" 9>&- ;;
	mark) keep "$marked" ;;
	"code "*)
		printf '%s\n' "$(sed -n "/^$word /{s///p;q;}" "${list:-/dev/null}")"
		continue
		;;
	back) # The list stays, because it has the exit codes of the other run.
		keep "$found"
		touch -c -d "@$last_seen" -- "$file" 9>&-
		echo freed
		exit 0
		;;
	free)
		rm -f -- "$list"
		keep ""
		echo freed
		exit 0
		;;
	*) die "unknown request" ;;
	esac
	echo alive
done
