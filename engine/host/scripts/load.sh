#!/bin/sh
# Runs a script that arrives on standard input, after a line with its size in bytes: load.sh SAY
#
# SAY is for ready.sh. Unlike head, dd never reads what follows the script. See load.go.
. ./ready.sh
read -r size || exit 125
text=$(dd bs="$size" count=1 iflag=fullblock status=none) || exit 125
eval "$text"
