#!/bin/sh
# The first process of a light host. It mounts the host's directories, sets up its network, prints "ready", and ends
# when its input is closed. That ends all other processes of the host.
#
#	boot.sh OUTSIDE ROOT NAME ADDRESS PROGRAM...
#
# OUTSIDE has the test's own namespaces for mounts, the network and the host name.
set -eu
outside=$1 root=$2 name=$3 address=$4
shift 4
[ $$ = 1 ] || {
	echo "boot.sh: this is no namespace for processes of its own" >&2
	exit 1
}
for kind in mnt net uts; do
	own=$(readlink "/proc/self/ns/$kind")
	case $outside in
	*"$own"*)
		echo "boot.sh: the namespace $own is that of the test" >&2
		exit 1
		;;
	esac
done

mount -n --make-rprivate /
mount -n -t proc proc /proc
mkdir -p "$root/etc/ssl"
for entry in alternatives group ld.so.cache nsswitch.conf os-release passwd ssl/openssl.cnf; do
	[ ! -e "/etc/$entry" ] || cp -a "/etc/$entry" "$root/etc/$entry"
done
for program; do
	: >"$root/usr/local/bin/${program##*/}"
	mount -n --bind -o ro "$program" "$root/usr/local/bin/${program##*/}"
done
# ROOT may be in one of the directories that are about to be hidden.
mount -n --rbind "$root" /mnt
for dir in usr/local/bin var run root home etc; do
	mount -n --rbind "/mnt/$dir" "/$dir"
done

echo "$name" >/proc/sys/kernel/hostname
ip link set lo up
# kubeadm and kube-apiserver look for the interface of the default route.
ip link add own type veth peer name other
ip address add "$address/32" dev own
ip link set own up
ip link set other up
ip route add default dev own
echo ready

# While the shell waits, it also collects the processes whose parents have ended.
exec 3<&0
cat <&3 &
wait
