#!/bin/sh
# Like prune.sh, but does nothing if there is no such directory.
[ -d "${1%/*}/" ] || exit 0
. ./prune.sh
