#!/bin/sh
# Prints the real path of a directory, followed by a NUL. If the directory exists, it then describes it and all below it.
#
#	tree.sh ROOT DIRECTORY ARGUMENT-OF-FIND...
. ./describe.sh
resolve "$1"
missing=$?
shift
printf '%s\0' "$real"
[ "$missing" != 0 ] || describe . "$@"
