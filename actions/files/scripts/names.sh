#!/bin/sh
# Prints all that leave_out could name in a directory, each followed by a NUL: the entries directly in
# it, and **/NAME for the files that would be copied.
#
#	names.sh DIRECTORY [-o TEST-OF-FIND...]...
#
# The tests select the entries that are left out.
set -eu
cd -- "$1"
shift
find . -mindepth 1 -maxdepth 1 -printf '%f\0'
find . -mindepth 1 \( -false "$@" \) -prune -o ! -type d -printf '**/%f\0' | sort -zu
