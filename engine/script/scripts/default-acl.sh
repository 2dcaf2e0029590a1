# shellcheck shell=sh
# Has the function that keeps the files in a temporary directory from inheriting an ACL. The cp of the Rust coreutils
# would not remove that ACL from a copy.
#
#	remove_default_acl DIRECTORY
#
# Without setfacl, GNU tar does it: with --acls, it removes what the archive does not have.
remove_default_acl() {
	setfacl -k -- "$1" && return
	(cd -- "$1" && tar --create --file=- --no-recursion . | tar --extract --file=- --acls) || :
} 2>/dev/null
