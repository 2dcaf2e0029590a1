#!/bin/sh
# Prints the certificates in the Secrets or ConfigMaps that a command prints. The rest stays on this host.
#
#	find-blocks.sh PEM-BLOCKS.AWK MODE COMMAND...
. ./awk.sh
program=$1 mode=$2
shift 2
exec 3>&1
status=$({ { "$@" || printf %s $? >&4; } | run_awk "$program" "$mode" >&3; } 4>&1) || exit
exit "${status:-0}"
