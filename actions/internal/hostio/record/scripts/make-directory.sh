#!/bin/sh
# Creates a directory and those above it: make-directory.sh DIRECTORY UMASK
. ../../../../../engine/script/scripts/flush.sh
umask "$2"
make_directory "$1"
