#!/bin/sh
# Creates a directory and those above it: make-directory.sh DIRECTORY UMASK
umask "$2"
mkdir -p -- "$1"
