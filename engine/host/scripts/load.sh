#!/bin/sh
# Runs a script that arrives on standard input, after a line with its size in bytes: load.sh SAY
#
# SAY is for ready.sh. Unlike head, dd never reads what follows the script. See load.go.
# The dd of an old busybox lacks iflag, so it reads single bytes.
. ./ready.sh
read -r size || exit 125
text=$({ dd bs="$size" count=1 iflag=fullblock || dd bs=1 count="$size"; } 2>/dev/null) || {
	printf 'dd is missing or broken\n' >&2
	exit 125
}
eval "$text"
