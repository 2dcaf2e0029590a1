#!/bin/sh
# Copies the content of a directory to NEW-DIRECTORY. COPY, its final name, must not exist yet.
#
#	copy.sh DIRECTORY COPY NEW-DIRECTORY DIRECTORY-OF-THE-RUN ARGUMENT-OF-FIND...
#
# The arguments of find select the entries to copy.
set -eu
. ../../../engine/script/scripts/copy-entry.sh
umask 077
mkdir -p -- "$4"
chmod 700 -- "$4"
: >"$4/.certbook-backup"
if [ -e "$2" ] || [ -L "$2" ]; then
	printf '%s exists\n' "$2" >&2
	exit 1
fi
rm -rf -- "$3"
mkdir -- "$3"
chmod --reference="$1" -- "$3"
chown --reference="$1" -- "$3"
cd -- "$1"
to=$3
shift 4
if ! has_rust_cp; then
	exec find . -mindepth 1 -maxdepth 1 "$@" -exec cp -a -t "$to" -- {} +
fi

# The cp of the Rust coreutils also loses the owners and modes of some directories, so tar takes its place.
exact_tar() { tar --file=- --numeric-owner --acls --xattrs --xattrs-include='*' "$@"; }
pack() {
	# The status 1 means that a file has changed meanwhile. The caller compares the copy with the original.
	find . -mindepth 1 -maxdepth 1 "$@" -print0 | exact_tar --create --sparse --null --files-from=- || [ $? = 1 ] || echo failed >&3
}
unpack() { (cd -- "$to" && exact_tar --extract --preserve-permissions); }
packing=$({ pack "$@" | unpack; } 3>&1)
[ "$packing" != failed ]
