#!/bin/sh
# Creates the directory of a run for replaced files, and marks it as ours: prepare.sh RUN
set -eu
umask 077
mkdir -p -- "$1"
: >"$1/.certbook-backup"
