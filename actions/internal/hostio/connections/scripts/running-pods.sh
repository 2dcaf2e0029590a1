#!/bin/sh
# Prints NAMESPACE_NAME_UID and a NUL for each pod that has a process on this host. The control group of
# such a process has the pod's UID, with underscores if systemd has made it.
#
#	running-pods.sh LOG-DIRECTORY PROC-DIRECTORY
groups=$(cat "$2"/[0-9]*/cgroup 2>/dev/null | tr _ - | grep -o 'pod[0-9a-f-]\{32,36\}' | sort -u)
for dir in "$1"/*_*_*; do
	case $groups in *"pod${dir##*_}"*) printf '%s\0' "${dir##*/}" ;; esac
done
