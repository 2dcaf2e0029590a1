#!/bin/sh
# Renames a copy once it is on disk: finish.sh NEW-DIRECTORY COPY
set -eu
sync -f -- "$1" 2>/dev/null || sync
mv -T -- "$1" "$2"
