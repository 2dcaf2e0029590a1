#!/bin/sh
# Looks for known vulnerabilities in both programs: in their dependencies, and in the standard library of the
# installed Go. It also fails if it cannot look, for example without a network. VULNCHECK=off skips the check.
set -eu
cd "$(dirname "$0")/.."

if [ "${VULNCHECK:-}" = off ]; then
	echo "govulncheck: nothing was checked, because of VULNCHECK=off" >&2
	exit 0
fi

status=0
for module in . cmd/certbook-fleet; do
	if output=$(go run -C "$module" golang.org/x/vuln/cmd/govulncheck@latest ./... 2>&1); then
		echo "govulncheck: $module/go.mod has no known vulnerabilities"
		continue
	fi
	status=1
	printf '%s\n' "$output" >&2
	# go run exits with 1 after any failure, so only the output shows what has happened.
	case $output in
	*'Vulnerability #'*) echo "govulncheck: $module/go.mod has known vulnerabilities; update what is named above" >&2 ;;
	*) echo "govulncheck: $module/go.mod could not be checked; fix the error above, or skip the check with VULNCHECK=off" >&2 ;;
	esac
done
exit $status
