# shellcheck shell=sh
# Ends a script unless it runs in the mount namespace of one of the lab's nodes.
if ! mountpoint -q /etc/lab || ! mountpoint -q /opt/lab/images.tar; then
	echo "this is no node of the lab" >&2
	exit 1
fi
