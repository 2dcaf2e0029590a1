# shellcheck shell=sh
# Prints the user ID and the time, and then the host name and the machine ID.
while read -r name id _; do
	case $name in Uid:) printf '%s\n' "$id" && break ;; esac
done </proc/self/status
date -u +%s.%N
name= id=
{
	read -r name </proc/sys/kernel/hostname
	read -r id </etc/machine-id
} 2>/dev/null
printf '%s %s\n' "$name" "$id"
