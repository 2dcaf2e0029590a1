#!/bin/sh
# Creates the directory of a run for replaced files, marks it as ours, and lists old ones:
# prepare.sh RUN KEEP MINUTES list
set -eu
umask 077
mkdir -p -- "$1"
: >"$1/.certbook-backup"
. ./prune.sh
