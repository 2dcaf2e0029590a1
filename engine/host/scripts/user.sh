#!/bin/sh
# Runs a program with the rights of a user.
#
#	user.sh USER PROGRAM ARGUMENT...
#
# setpriv prevents it from gaining rights through setuid programs; if setpriv is too old, runuser is
# used, which cannot. It starts in a directory that everybody can access. A process keeps its
# session keyring when it changes its user, and with it the keys of whoever has logged in, such as
# Kerberos tickets. keyctl provides a new one, and prints a message on standard error.
cd -- "${CERTBOOK_ROOT:-/}" || exit 126
user=$1
shift
# The users of a simulated master are unknown to this machine. They all have the ID of whoever runs the sandbox.
if [ -n "${CERTBOOK_ROOT-}" ] && [ -e .sandbox/confine ]; then exec "$@"; fi
uid=$(id -u -- "$user") || exit 126
[ "$uid" != "$(id -u)" ] || exec "$@"
keys=
if keyctl session - true >/dev/null 2>&1; then keys="keyctl session -"; fi
become() { exec $keys sh -c 'exec "$@" 2>&3 3>&-' sh "$@" 3>&2 2>/dev/null; }
if setpriv --help 2>/dev/null | grep -q -e --init-groups; then
	become setpriv --reuid="$uid" --regid="$(id -g -- "$user")" --init-groups --no-new-privs -- "$@"
fi
become runuser -u "$(id -un -- "$user")" -- "$@"
