#!/bin/sh
# Renames a copy once it is on disk. prune.sh of the package replaced is appended to this script,
# to list old copies.
#
#	finish.sh NEW-DIRECTORY COPY ARGUMENT-OF-PRUNE...
set -eu
sync -f -- "$1" 2>/dev/null || sync
mv -T -- "$1" "$2"
shift 2
