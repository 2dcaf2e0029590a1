#!/bin/sh
# Usage: unshare --mount sh machine.sh DIR COMMAND...
#
# Runs a command on a copy of this machine: changes of /etc, /usr and /var go into memory, which is mounted
# on DIR. The host m1 is the same copy, where the user ops has sudo. ssh reaches it through a pipe.
set -eu
if [ "$(readlink /proc/self/ns/mnt)" = "$(readlink /proc/$PPID/ns/mnt)" ]; then
	echo "machine.sh needs a mount namespace of its own" >&2
	exit 1
fi
dir=$1
shift

mount -t tmpfs tmpfs "$dir"
for name in etc usr var; do
	mkdir "$dir/$name" "$dir/$name.work"
	mount -t overlay overlay -o "lowerdir=/$name,upperdir=$dir/$name,workdir=$dir/$name.work" "/$name"
done
mount -t tmpfs tmpfs /run
mkdir /run/sshd "$dir/home"
rm -f /etc/dpkg/dpkg.cfg.d/* # Images of Debian leave out man pages.

useradd --create-home --home-dir /var/ops --password '*' ops
echo 'ops ALL=(root) NOPASSWD: ALL' >/etc/sudoers.d/ops
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/m1
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ops
echo "m1 $(cat /etc/ssh/m1.pub)" >/etc/ssh/ssh_known_hosts
cat >/etc/ssh/sshd_config <<END
HostKey /etc/ssh/m1
AuthorizedKeysFile /etc/ssh/ops.pub
Subsystem sftp internal-sftp
END
cat >/etc/ssh/ssh_config <<END
IdentityFile /etc/ssh/ops
UserKnownHostsFile /dev/null
ProxyCommand /usr/sbin/sshd -i
END

HOME=$dir/home exec "$@"
