#!/bin/sh
# Usage: enter.sh ROOT PROGRAM ARGUMENT...
#
# Runs a compiled test in the system that install.sh has put into ROOT. It is meant for 'go test -exec'.
# The test can read the current directory, and has only a loopback network. All that it writes is lost when it ends.
set -eu
if [ $$ != 1 ]; then
	exec unshare --mount --net --uts --pid --kill-child sh "$0" "$(readlink /proc/self/ns/mnt)" "$@"
fi
outside=$1 root=$2 program=$3
shift 3
if [ "${outside#mnt:}" = "$outside" ] || [ "$outside" = "$(readlink /proc/self/ns/mnt)" ]; then
	echo "enter.sh is not in a mount namespace of its own, so it mounts nothing" >&2
	exit 1
fi

memory=${root%/*}/memory
system=$memory/system
mkdir -p "$memory"
mount -t tmpfs tests "$memory"
mkdir -m 755 "$memory/changes" "$memory/work" "$system"
mount -t overlay -o "lowerdir=$root,upperdir=$memory/changes,workdir=$memory/work" tests "$system"
mkdir "$system/package" "$system/outside"
mount --bind -o ro . "$system/package"
mount -t proc proc "$system/proc"
mount -t devpts -o newinstance,ptmxmode=666 devpts "$system/dev/pts"
mount -t tmpfs tests "$system/dev/shm"
mount -t tmpfs tests "$system/tmp"
install "$program" "$system/package.test"
hostname localhost
echo '127.0.0.1 localhost' >"$system/etc/hosts"

# Some tests create user namespaces, which the kernel refuses after a chroot.
cd "$system"
pivot_root . outside
PATH=/usr/local/bin:/usr/sbin:/usr/bin
umount --lazy /outside
ip link set lo up
cd /package

# With CI, a test fails if it lacks a program. This shell stays, because process 1 has to collect orphans.
env -i PATH="$PATH" HOME=/root GOGC="${GOGC:-}" CI=true CERTBOOK_TESTS_DEBIAN13=1 /package.test "$@" &
wait $!
