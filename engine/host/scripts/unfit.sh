# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # lock.sh sets dir, turn, if_full and programs, which is a list of names
# Ends lock.sh with one of these lines if a run could not work on this machine:
#
#	unfit missing PROGRAM...    these programs are not installed
#	unfit busybox PROGRAM...    these are busybox's versions, which lack options that runs use
#	unfit broken PROGRAM        this program cannot start, as when a library is missing
#	unfit unwritable REASON     no file can be written in the directory of the lock
unfit() {
	printf 'unfit %s\n' "$1"
	exit 0
}

# The programs of busybox are links to it. Only links are asked for their version, because starting programs takes most of the time.
may_be_busybox() {
	rest=$PATH:
	while [ -n "$rest" ] && [ ! -x "${rest%%:*}/$1" ]; do rest=${rest#*:}; done
	# shellcheck disable=SC3013 # dash, bash and busybox have -ef
	[ -z "$rest" ] || [ -L "${rest%%:*}/$1" ] || [ "${rest%%:*}/$1" -ef "$busybox" ]
}
busybox=$(command -v busybox)
missing= limited=
for p in $programs; do
	command -v "$p" >/dev/null || missing="$missing $p"
	case $p in
	cp | date | find | flock | stat | timeout)
		may_be_busybox "$p" || continue
		case $("$p" --version 2>&1 </dev/null) in *BusyBox*) limited="$limited $p" ;; esac
		;;
	esac
done
[ -z "$missing" ] || unfit "missing$missing"
[ -z "$limited" ] || unfit "busybox$limited"

# A run finds a broken program by using it, so only a check pays for starting each.
case $turn in check | programs)
	for p in $programs; do
		"$p" --version >/dev/null 2>&1 </dev/null
		[ $? -lt 126 ] || unfit "broken $p"
	done
	;;
esac
[ "$turn" != programs ] || exit 0

# A file system that counts as full may have a reserve for root, which is enough to delete old backups.
# Only an attempt to write can tell.
existing=$dir
while [ ! -e "$existing" ] && [ "$existing" != / ]; do existing=$(dirname -- "$existing"); done
has_room() {
	free=$(stat -f -c '%a %d' -- "$existing") # blocks and inodes
	[ -w "$existing" ] && [ "${free% *}" -gt 1000 ] && [ "${free#* }" -gt 1000 ]
} 2>/dev/null
try_to_write() {
	trial=$(mktemp -- "$existing/.certbook.XXXXXXXXXX") || return
	dd if=/dev/zero of="$trial" bs=4096 count=1 conv=fsync
	written=$?
	rm -f -- "$trial"
	return $written
}
is_full=
if ! has_room && ! why=$(try_to_write 2>&1); then
	why=$(printf '%s\n' "$why" | sed -n '1s/.*: //p')
	case $if_full:$why in
	"go-on:No space left on device" | "go-on:Disk quota exceeded") is_full=yes ;;
	*) unfit "unwritable $why" ;;
	esac
fi
