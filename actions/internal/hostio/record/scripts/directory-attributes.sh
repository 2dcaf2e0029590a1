# shellcheck shell=sh
# Has the function that gives a directory the ACL, the extended attributes and the label of another one.
#
#	copy_directory_attributes FROM TO
#
# It uses tar, because cp would also copy all that is in the directory.
copy_directory_attributes() (
	exec 2>/dev/null
	exact_tar() { tar --file=- --numeric-owner --acls --xattrs --xattrs-include='*' "$@"; }
	exact_tar --version >/dev/null && [ -d "$1" ] && cd -- "$2" || exit
	setfacl -b -k . || :
	getfattr . | while IFS= read -r name; do
		case $name in user.*) setfattr -x "$name" . ;; esac
	done
	(cd -- "$1" && exact_tar --create --no-recursion .) | exact_tar --extract --preserve-permissions --touch
)
