# shellcheck shell=sh disable=SC2034 # the scripts that include this one read its variables
# Has the functions with which write.sh, remove.sh and keep.sh add to a list of replaced files.
# They need flush.sh.
. ../../script/scripts/next-order.sh

# Creates the directory of a step, and marks that of its run, so that later runs clean it up.
make_record() {
	make_directory "$1"
	case $1 in */var/lib/certbook/replaced/*/*) : >"${1%/*}/.certbook-backup" ;; esac
}

# Flushes the list in the directory of a step, with the mark of its run, the last order, and any other paths.
#
#	flush_record DIRECTORY PATH...
flush_record() { flush "$1/.certbook-files" "$@" "${1%/*}/" ${order_file:+"$order_file"}; }

# Sets real to a path without symbolic links, as the host knows it. The host may have a root directory of its own.
real_path() {
	cd -P -- "${CERTBOOK_ROOT:-/}" || return
	real=${PWD%/}
	cd -P -- "${1%/*}/" || return
	real=${PWD#"$real"}
	real=${real%/}/${1##*/}
}

# With this format, stat prints the attributes of an old file as old_details expects them.
attributes='%a %u:%g,%i %h'

# Sets details to the lines that describe an old file.
old_details() {
	details="was ${1%,*}
inode ${1#*,}
"
}
