#!/bin/sh
# Prints facts line by line:
#
#	uid NUMBER              user id
#	free N MIB              free space in the file system of path number N, unless an earlier path is in it
#	inodes N COUNT          the same for inodes
#	backup-inodes COUNT     free inodes in the file system of BACKUPS, which may be empty
#	kubeadm PID COMMAND     a kubeadm of root that uses this machine's CONF
#	swap FILE               active swap
#	address IP/BITS DEVICE  an address of this machine
#	renews NAME<TAB>FILE    a timer or crontab that renews certificates, or runs a script that does
#
#	preflight.sh ROOT-DIRECTORY CONF BACKUPS PATH...
#
# CONF is /etc/kubernetes: ignores a kubeadm in a container that has its own.
# shellcheck disable=SC2086,SC3013 # lists are split at newlines (IFS); dash, bash and busybox have -ef
root=${1%/}
conf=$2 backups=$3
shift 3
printf 'uid %s\n' "$(id -u)"
i=-1 seen=
for p; do
	i=$((i + 1)) d=$p
	while [ ! -e "$d" ] && [ "$d" != / ]; do d=$(dirname -- "$d"); done
	device="<$(stat -L -c %d -- "$d" || printf 'path %s' $i)>"
	case $seen in *"$device"*) continue ;; esac
	seen=$seen$device
	df -Pm -- "$d" 2>/dev/null | awk -v i=$i 'NR == 2 && $2 + 0 > 0 {print "free", i, $4}'
	df -Pi -- "$d" 2>/dev/null | awk -v i=$i 'NR == 2 && $2 + 0 > 0 {print "inodes", i, $4}'
done

# The first of these directories that exists counts. It may be on a file server that does not answer, which must not
# block a run that needs no backup. btrfs and others count no inodes, and CephFS reports -1 free ones.
set --
while [ "$backups" != "${backups%/*}" ]; do
	set -- "$@" "$backups/"
	backups=${backups%/*}
done
[ $# = 0 ] || timeout -s KILL 5 stat -f -c '%c %d' -- "$@" / 2>/dev/null | awk 'NR == 1 && $1 > 0 && $2 >= 0 {print "backup-inodes", $2}'

# Any user can run a process, or a setuid program, under any name.
roots() {
	[ ! -u "$1/exe" ] && grep -q '^Uid:[[:space:]]*0[[:space:]]*0[[:space:]]*0[[:space:]]' "$1/status" 2>/dev/null
}
if [ -z "$root" ]; then
	for d in /proc/[0-9]*; do
		{ read -r name <"$d/comm"; } 2>/dev/null || continue
		if [ "$name" = kubeadm ] && roots "$d" && { [ ! -e "$conf" ] || [ "$d/root$conf" -ef "$conf" ]; }; then
			printf 'kubeadm %s %s\n' "${d#/proc/}" "$({ tr '\0\n' '  ' <"$d/cmdline" | head -c 1024; } 2>/dev/null)"
		fi
	done
fi

[ -n "$root" ] || awk 'NR > 1 {print "swap", $1}' /proc/swaps 2>/dev/null
[ -n "$root" ] || ip -o addr show 2>/dev/null | awk '{print "address", $4, $2}'

nl='
'
IFS=$nl
set -- "$root"/etc/systemd/system/*.wants/*.timer "$root"/run/systemd/system/*.wants/*.timer
set -f
named=$nl$(grep -ls '^Unit=' -- "$@")$nl
labels= files=
for f; do
	if [ ! -e "$f" ] && [ ! -L "$f" ]; then continue; fi
	t=${f##*/} u=
	case $named in *"$nl$f$nl"*) u=$(sed -n 's/^Unit=//p' "$f" | tail -n 1) ;; esac
	for d in etc run usr/local/lib usr/lib lib; do
		s=$root/$d/systemd/system/${u:-${t%.timer}.service}
		if [ -f "$s" ]; then
			labels=$labels$t$nl files=$files$s$nl
			break
		fi
	done
done
set +f
set -- "$root"/etc/crontab "$root"/etc/anacrontab "$root"/etc/cron.*/* "$root"/var/spool/cron/* "$root"/var/spool/cron/crontabs/*
set -f
own=$files # not users' crontabs: a user could replace the files that they name while they are read
for f; do
	if [ ! -f "$f" ]; then continue; fi
	labels=$labels${f#"$root"}$nl files=$files$f$nl
	case $f in
	*/cron/root | */crontabs/root) own=$own$f$nl ;;
	"$root"/var/spool/*) ;;
	*) own=$own$f$nl ;;
	esac
done
[ -n "$files" ] || exit 0

# Most hosts have no file that mentions kubeadm: check all files at once.
begun() { head -c 65536 -- "$@" /dev/null 2>/dev/null; }
programs() { sed '/^[[:space:]]*#/d' | grep -ao '/[A-Za-z0-9._/-]*' | grep -v -e '^/proc/' -e '^/dev/'; }
all=$files
for w in $([ -z "$own" ] || begun $own | programs | sort -u); do
	if [ -f "$root$w" ]; then all=$all$root$w$nl; fi
done
begun $all | grep -aq kubeadm || exit 0

text() { head -c 65536 -- "$1" 2>/dev/null | sed '/^[[:space:]]*#/d'; }
renews() { text "$1" | awk '/kubeadm/ {k = 1} /renew/ {r = 1} END {exit !(k && r)}'; }
look() {
	if renews "$2"; then
		printf 'renews %s\t%s\n' "$1" "${2#"$root"}"
		return
	fi
	case $nl$own in *"$nl$2$nl"*) ;; *) return ;; esac
	for w in $(text "$2" | programs | head -n 50); do
		if [ -f "$root$w" ] && renews "$root$w"; then
			printf 'renews %s\t%s\n' "$1" "$w"
			return
		fi
	done
}
for f in $files; do
	look "${labels%%"$nl"*}" "$f"
	labels=${labels#*"$nl"}
done
exit 0
