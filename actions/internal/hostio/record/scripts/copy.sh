#!/bin/sh
# Copies files and links with all their attributes. An existing copy stays, and a missing original is skipped.
# The copy of a directory is empty.
#
#	copy.sh [ORIGINAL COPY]...
set -eu
. ../../../../../engine/script/scripts/copy-entry.sh
. ../../../../../engine/script/scripts/flush.sh
. ./directory-attributes.sh
umask 077
exists() { [ -e "$1" ] || [ -L "$1" ]; }
# The directories that have changed are collected behind the arguments.
left=$#
while [ "$left" -gt 0 ]; do
	if [ -d "$1" ] && [ ! -L "$1" ] && ! exists "$2"; then
		make_directory "$2"
		copy_directory_attributes "$1" "$2" || rmdir -- "$2"
		set -- "$@" "$2"
	elif exists "$1" && ! exists "$2"; then
		part=${2%/*}/.certbook-part
		make_directory "${2%/*}"
		if exists "$part"; then rm -f -- "$part"; fi
		copy_entry "$1" "$part"
		if [ -f "$part" ] && [ ! -L "$part" ]; then flush "$part"; fi
		mv -T -- "$part" "$2"
		set -- "$@" "${2%/*}"
	fi
	shift 2
	left=$((left - 2))
done
[ $# = 0 ] || flush "$@"
