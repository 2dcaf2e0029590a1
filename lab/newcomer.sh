#!/bin/sh
# Usage: newcomer.sh TARGET...
#
# Runs make as somebody who has just cloned the repository: in a copy of the checkout, without root, with an empty home
# directory and empty caches. Of the environment, only what leads to the Go modules is passed on.
#
# Root gets an account for that, which is removed afterwards. If TEST_LOGS names a directory, the output of go test is
# kept there.
set -eu
cd "$(dirname "$0")/.."

place=$(mktemp -d)
home=$place/home
account=
# Go makes the directories of its modules read-only.
trap '[ -z "$account" ] || userdel "$account"; chmod -R u+w "$place"; rm -rf --one-file-system "$place"' EXIT
trap 'exit 130' INT TERM
mkdir -p "$home/certbook" "$place/logs"
git ls-files -z --cached --others --exclude-standard |
	tar -c .git --null --ignore-failed-read -T - | tar -x -C "$home/certbook"

set -- make -C "$home/certbook" --no-print-directory --keep-going "$@"
for name in GOPROXY GOSUMDB GONOSUMDB; do
	set -- "$name=$(go env $name)" "$@"
done
for name in http_proxy https_proxy no_proxy HTTP_PROXY HTTPS_PROXY NO_PROXY SSL_CERT_FILE SSL_CERT_DIR; do
	if value=$(printenv $name); then set -- "$name=$value" "$@"; fi
done
user=$(id -un)
if [ "$(id -u)" = 0 ]; then
	user=newcomer-$$
	useradd --no-create-home --home-dir "$home" --shell /bin/sh --user-group $user
	account=$user
	chown -R "$user:" "$place"
fi
set -- env -i HOME="$home" USER="$user" LOGNAME="$user" SHELL=/bin/sh LANG=C.UTF-8 \
	PATH="$(go env GOROOT)/bin:/usr/local/bin:/usr/bin:/bin" TEST_LOGS="$place/logs" "$@"
[ -z "$account" ] || set -- setpriv --reuid "$account" --regid "$account" --init-groups "$@"

status=0
(cd "$home" && umask 022 && exec "$@") || status=$?
[ -z "${TEST_LOGS:-}" ] || cp -R "$place/logs/." "$TEST_LOGS"
exit $status
