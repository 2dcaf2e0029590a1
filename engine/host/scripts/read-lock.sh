#!/bin/sh
# Prints an existing lock in the format of lock.sh, without affecting others: a run that takes the
# lock at the same time waits longer than this script holds the file.
#
#	read-lock.sh "" DIRECTORY
. ./lock-functions.sh

command -v flock >/dev/null 2>&1 || die "flock is not installed on the host, and is needed for locks; install util-linux"
[ -e "$file" ] || exit 0
[ -f "$file" ] || die "$file is not a regular file"
(: <"$file") 2>/dev/null || die "cannot read $file; only root can see locks"
[ -s "$file" ] || exit 0
exec 9<"$file" || exit 1
if flock -n -s 9; then tell left; else tell held; fi
