#!/bin/sh
# Usage: enter.sh PREFIX PROGRAM ARGUMENT...
#
# Runs a compiled test with the programs that install.sh has put into PREFIX. It is meant for 'go test -exec'.
# The test finds them in /usr/local, because sshd, sudo and Certbook's commands for other users set a PATH of their own.
set -eu
here=$(readlink /proc/self/ns/mnt)
case $1 in
mnt:*) ;;
*) exec unshare --mount sh "$0" "$here" "$@" ;;
esac
outside=$1 prefix=$2
shift 2
if [ "$outside" = "$here" ]; then
	echo "enter.sh is not in a mount namespace of its own, so it mounts nothing" >&2
	exit 1
fi
mount --bind -o ro "$prefix/bin" /usr/local/bin
mount --bind -o ro "$prefix/lib" /usr/local/lib

# Unlike those of distributions, the cp of conda-forge is built without ACLs and extended attributes.
mount --bind -o ro /bin/cp /usr/local/bin/cp

# With CI, a test fails if it lacks a program.
exec env PATH="/usr/local/bin:$PATH" CI=true CERTBOOK_TESTS_OLDEST=1 "$@"
