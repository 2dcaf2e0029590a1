#!/bin/sh
# Copies the content of a directory to NEW-DIRECTORY. COPY, its final name, must not exist yet.
#
#	copy.sh DIRECTORY COPY NEW-DIRECTORY DIRECTORY-OF-THE-RUN [-o TEST-OF-FIND...]...
#
# The tests select the entries that are left out. None of them is ever read, because the copy may be on other storage.
# cp cannot exclude anything, so a directory with such an entry below it is split: cp gets its other entries one by one.
set -eu
. ../../../engine/script/scripts/copy-entry.sh
umask 077
LC_ALL=C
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

# A name may have any character but a slash. So each path begins with /./ and ends with //, which no path contains.
left_out=$(find . -mindepth 1 \( -false "$@" \) -prune -printf '/%p//')

# Calls one function with each entry that is copied whole, and another with each split directory, after its entries.
#
#	walk DIRECTORY FOR-WHOLE FOR-SPLIT
walk() {
	for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
		[ -e "$entry" ] || [ -L "$entry" ] || continue
		case $left_out in
		*"/$entry//"*) ;;
		*"/$entry/"*) walk "$entry" "$2" "$3" ;;
		*) "$2" "$entry" ;;
		esac
	done
	[ "$1" = . ] || "$3" "$1"
}
print_path() { printf '%s\0' "$1"; }
list_whole() { walk . print_path :; }
list_split() { walk . : print_path; }

exact_tar() { tar --file=- --numeric-owner --acls --xattrs --xattrs-include='*' "$@"; }
pack() {
	# The status 1 means that a file has changed meanwhile. The caller compares the copy with the original.
	exact_tar --create --sparse "$@" --null --files-from=- || [ $? = 1 ] || echo failed >&3
}
unpack() { (cd -- "$to" && exact_tar --extract --preserve-permissions --same-owner); }

# Copies the paths on standard input: copy_with_tar OPTION-OF-TAR...
copy_with_tar() {
	packing=$({ pack "$@" | unpack; } 3>&1)
	[ "$packing" != failed ]
}

finish_without_tar() {
	chown --reference="$1" -- "$to/$1"
	chmod --reference="$1" -- "$to/$1"
	{
		chcon --reference="$1" -- "$to/$1" || :
		getfacl -cnp -- "$1" | setfacl -k --set-file=- -- "$to/$1" || :
		getfattr --dump --match=- --encoding=hex -- "$1" | (cd -- "$to" && setfattr --restore=-) || :
	} 2>/dev/null
	touch --reference="$1" -- "$to/$1"
}

# The split directories get their attributes last, so that their entries inherit nothing and do not change their times.
has_split=$(walk . : echo)
[ -z "$has_split" ] || list_split | (cd -- "$to" && xargs -0 mkdir -p --)
if has_rust_cp; then # It loses the owners and modes of some directories.
	list_whole | copy_with_tar
else
	list_whole | xargs -0 -r cp -a --parents -t "$to" --
fi
[ -n "$has_split" ] || exit 0
if exact_tar --version >/dev/null 2>&1; then
	list_split | copy_with_tar --no-recursion
else
	walk . : finish_without_tar
fi
