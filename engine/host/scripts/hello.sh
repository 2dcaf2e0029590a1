# shellcheck shell=sh
# Prints the user ID and the time.
while read -r name id _; do
	case $name in Uid:) printf '%s\n' "$id" && break ;; esac
done </proc/self/status
date -u +%s.%N
