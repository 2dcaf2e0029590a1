#!/bin/sh
# Prints the device and the inode of each file at or below some paths, followed by a NUL. A path may be a descriptor
# in /proc, and may be gone.
#
#	inodes.sh PATH...
find -H "$@" -type f -printf '%D:%i\0' 2>/dev/null || :
