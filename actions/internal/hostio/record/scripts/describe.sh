# shellcheck shell=sh disable=SC2034 # the scripts that include this one read its variables
# Has the functions that entries.sh and tree.sh share. The first argument of both is the root directory of the host.
cd -P -- "$1" || exit
root=${PWD%/}
shift

# Sets real to the path of a directory of the host without symbolic links. A missing directory keeps its path.
resolve() {
	real=$1
	cd -P -- "$root$1/" 2>/dev/null || return 1
	case $PWD/ in "$root"/*) real=${PWD#"$root"} ;; esac
}

# Prints a description and the name of each entry that some arguments of find select, each followed by a NUL. Then it
# prints a line with the hash of each file. Unusual names are safe, because sha256sum escapes them. Last come the
# ACLs and the extended attributes, if the host has the programs to read them.
#
# A file may disappear at any moment. So a failed listing is repeated once, and a file may lack its hash.
describe() {
	find "$@" -printf '%y %m %U:%G %n %D:%i %l\0%p\0' ||
		find "$@" -printf '%y %m %U:%G %n %D:%i %l\0%p\0' || exit
	find "$@" -type f -exec sha256sum -- {} + || :
	if command -v getfacl >/dev/null; then
		echo '# attributes'
		find "$@" ! -type l -exec getfacl -snpE -- {} + 2>/dev/null || :
	fi
	if command -v getfattr >/dev/null; then
		find "$@" ! -type l -exec getfattr --absolute-names -d -e hex -- {} + 2>/dev/null || :
	fi
}
