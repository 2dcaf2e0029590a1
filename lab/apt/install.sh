#!/bin/sh
# Usage: install.sh [PACKAGE...]
#
# Updates apt's lists and installs the packages. A new machine often updates itself in the
# background, so this waits for apt's locks, each time for APT_WAIT seconds at most (900).
set -eu
export LC_ALL=C DEBIAN_FRONTEND=noninteractive

# apt_get repeats apt-get while another process holds one of its locks. The option
# DPkg::Lock::Timeout is not enough: it covers the locks of dpkg, but not that of the lists.
apt_get() {
	limit=${APT_WAIT:-900}
	deadline=$(($(date +%s) + limit))
	announced=
	until output=$(apt-get "$@" 2>&1); do
		if ! locked=$(printf '%s\n' "$output" | grep '^E: Could not get lock'); then
			printf '%s\n' "$output" >&2
			return 1
		fi
		if [ "$(date +%s)" -ge "$deadline" ]; then
			printf '%s\napt is still locked after %s seconds. Try again when that process has ended.\n' "$locked" "$limit" >&2
			return 1
		fi
		[ -n "$announced" ] || echo "waiting for apt: ${locked#E: }" >&2
		announced=yes
		sleep 1
	done
	# An update that cannot reach a mirror succeeds, and only prints a warning.
	printf '%s\n' "$output" | grep '^W: ' >&2 || true
}

apt_get update -qq
[ $# = 0 ] || apt_get install -y -qq --no-install-recommends "$@"
