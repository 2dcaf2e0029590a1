#!/bin/sh
# Creates a private key in a directory that only its owner can enter.
#
#	new-key.sh FILE OPTION-OF-OPENSSL...
set -eu
umask 077
file=$1
shift
mkdir -p -- "${file%/*}"
openssl genpkey "$@" -out "$file.new" 2>&1
mv -f -- "$file.new" "$file"
