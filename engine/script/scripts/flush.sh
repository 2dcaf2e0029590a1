# shellcheck shell=sh
# Has the functions with which the scripts of all packages write files and directories to disk, with their attributes.
#
#	flush PATH...
#	make_directory DIRECTORY
#
# A file is flushed before it is renamed, or a power cut may leave it empty under the new name. Its directory is flushed
# afterwards, because that holds the name. A link, a special file or a removed one stands for its directory.
#
# flush leaves other file systems alone if it can, because one of them may be a network mount that does not answer.
# The sync of the Rust coreutils ignores its paths unless it gets -d or -f. Only -f includes modes and owners, but it
# writes out the whole file system of a path, so GNU and busybox do not get it. Before coreutils 8.24, sync always
# writes out all file systems.
sync_version=
flush() {
	for flushed; do
		shift
		if [ -L "$flushed" ] || [ ! -f "$flushed" ]; then
			find_directory "$flushed"
			flushed=$nearest
		fi
		set -- "$@" "$flushed"
	done
	if may_have_rust_coreutils; then sync -f -- "$@"; else sync -- "$@"; fi 2>/dev/null || sync
}

# Sets nearest to a path if that is a directory, and otherwise to the first directory above it that exists.
find_directory() {
	nearest=$1
	while [ ! -d "$nearest" ]; do
		case $nearest in
		*/) nearest=${nearest%/} ;;
		*/*) nearest=${nearest%/*}/ ;;
		*) nearest=. ;;
		esac
	done
}

# Is like mkdir -p, and flushes each directory that it creates or adds to.
make_directory() {
	[ ! -d "$1" ] || return 0
	above=$1
	while [ ! -d "$above/" ] && [ "$above" != "${above%/*}" ]; do
		above=${above%/*}
		set -- "$@" "$above/"
	done
	mkdir -p -- "$1" && flush "$@"
}

may_have_rust_coreutils() {
	[ -n "$sync_version" ] || sync_version=$(sync --version 2>&1) || :
	case $sync_version in *GNU* | *BusyBox*) return 1 ;; esac
}
