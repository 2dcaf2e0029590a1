# shellcheck shell=sh
# Has the function with which the scripts of all packages write files and directories to disk, with their attributes.
#
#	flush PATH...
#
# It leaves other file systems alone if it can, because one of them may be a network mount that does not answer.
# The sync of the Rust coreutils ignores its paths unless it gets -d or -f. Only -f includes modes and owners, but it
# writes out the whole file system of a path, so GNU and busybox do not get it. Before coreutils 8.24, sync always
# writes out all file systems.
sync_version=
flush() {
	for flushed; do
		shift
		# sync would follow a symbolic link, which may lead nowhere.
		if [ -L "$flushed" ] && [ ! -d "$flushed" ]; then flushed=${flushed%/*}/; fi
		set -- "$@" "$flushed"
	done
	if may_have_rust_coreutils; then sync -f -- "$@"; else sync -- "$@"; fi 2>/dev/null || sync
}

may_have_rust_coreutils() {
	[ -n "$sync_version" ] || sync_version=$(sync --version 2>&1) || :
	case $sync_version in *GNU* | *BusyBox*) return 1 ;; esac
}
