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
export LC_ALL=C
mkdir -p -- "$4"
chmod 700 -- "$4"
touch -- "$4/.certbook-backup" # Its time is the age of the backups.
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

# A name may have any character but a slash. So each path gets a line, in which a newline is %0A and a percent sign %25.
to_lines() { tr '\n\0' '\0\n' | sed 's/%/%25/g; s/\x00/%0A/g'; }
from_lines() { sed 's/%0A/\x00/g; s/%25/%/g' | tr '\n\0' '\0\n'; }

# Prints "whole PATH" for each entry that is copied whole, and "split PATH" for each split directory, after its entries.
# It fails unless find has listed everything.
plan_copy() {
	{ find . -mindepth 1 \( -false "$@" \) -prune -printf 'out %p\0' -o -printf 'in %p\0' && printf 'end\0'; } |
		to_lines | awk '
		function parent(path) {
			sub("/[^/]*$", "", path)
			return path
		}
		/^out / { for (dir = parent(substr($0, 5)); dir != "."; dir = parent(dir)) is_split[dir] = 1 }
		/^in / { kept[++count] = substr($0, 4) }
		/^end$/ { is_complete = 1 }
		END {
			if (!is_complete) exit 1
			for (i = count; i > 0; i--) {
				dir = parent(kept[i])
				if (kept[i] in is_split) print "split " kept[i]
				else if (dir == "." || (dir in is_split)) print "whole " kept[i]
			}
		}'
}
plan=$(plan_copy "$@")

# Prints the paths of one kind, each followed by a NUL: list whole|split
list() {
	printf '%s\n' "$plan" | sed -n "s/^$1 //p" | from_lines
}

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

# Gives each split directory the attributes of its original. The dot keeps a newline at the end of a name.
finish_without_tar() {
	printf '%s\n' "$plan" | sed -n 's/^split //p' | while IFS= read -r dir; do
		case $dir in *%*) dir=$(printf %s "$dir/." | from_lines) ;; esac
		chown --reference="$dir" -- "$to/$dir"
		chmod --reference="$dir" -- "$to/$dir"
		{
			chcon --reference="$dir" -- "$to/$dir" || :
			getfacl -cnp -- "$dir" | setfacl -k --set-file=- -- "$to/$dir" || :
			getfattr --dump --match=- --encoding=hex -- "$dir" | (cd -- "$to" && setfattr --restore=-) || :
		} 2>/dev/null
		touch --reference="$dir" -- "$to/$dir"
	done
}

# The split directories get their attributes last, so that their entries inherit nothing and do not change their times.
list split | (cd -- "$to" && xargs -0 -r mkdir -p --)
if has_rust_cp; then # It loses the owners and modes of some directories.
	list whole | copy_with_tar
else
	list whole | xargs -0 -r cp -a --parents -t "$to" --
fi
[ "$(list split | wc -c)" -gt 0 ] || exit 0
if exact_tar --version >/dev/null 2>&1; then
	list split | copy_with_tar --no-recursion
else
	finish_without_tar
fi
