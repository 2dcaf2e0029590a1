#!/bin/sh
# Prints all that leave_out could name in a directory, each followed by a NUL: the entries directly in
# it, and **/NAME for the files that would be copied.
#
#	names.sh DIRECTORY ARGUMENT-OF-FIND...
#
# The arguments of find select the entries to copy.
set -eu
cd -- "$1"
shift
find . -mindepth 1 -maxdepth 1 -printf '%f\0'
find . -mindepth 1 \( -path './*/*' -o -true "$@" -o -prune -false \) ! -type d -printf '**/%f\0' | sort -zu
