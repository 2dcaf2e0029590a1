#!/bin/sh
# Runs journald and a user manager of systemd, until its standard input is closed. It must be the first process of new
# mount, network and PID namespaces. There, DIRECTORY is /srv, and the units are in /srv/units.
#
#	systemd.sh DIRECTORY CGROUP MOUNT-NAMESPACE-OF-THE-CALLER
set -eu
if [ $$ != 1 ] || [ "$(readlink /proc/self/ns/mnt)" = "$3" ]; then
	echo "this script is in no namespaces of its own" >&2
	exit 1
fi
mount --bind "$1" /srv
for dir in /run /var/lib /var/log /etc/systemd /usr/local/bin /usr/local/sbin; do
	mount -t tmpfs -o mode=755 tests $dir
done
mkdir -p /run/systemd/system /run/systemd/journal /run/user/0 /srv/units
echo 0123456789abcdef0123456789abcdef >/run/machine-id
mount --bind /run/machine-id /etc/machine-id
ln -s /srv/units /etc/systemd/system
ip link set lo up
printf '[Journal]\nReadKMsg=no\nAudit=\nForwardToWall=no\n' >/etc/systemd/journald.conf
printf '[Manager]\nDefaultStandardOutput=journal\n' >/etc/systemd/user.conf
echo '[Unit]' | tee /srv/units/default.target >/srv/units/basic.target
printf '#!/bin/sh\nXDG_RUNTIME_DIR=/run/user/0 exec /usr/bin/systemctl --user "$@"\n' >/usr/local/bin/systemctl
chmod +x /usr/local/bin/systemctl

# shellcheck disable=SC2016 # The inner shell expands these.
sh -ec 'echo $$ >"$1/cgroup.procs"; exec unshare -Cm sh -ec "$2"' sh "$2" '
	mount -t tmpfs tests /sys/fs/cgroup
	mount -t cgroup2 tests /sys/fs/cgroup
	/lib/systemd/systemd-journald &
	until [ -S /run/systemd/journal/stdout ]; do sleep 0.1; done
	SYSTEMD_UNIT_PATH=/srv/units XDG_RUNTIME_DIR=/run/user/0 exec /lib/systemd/systemd --user' &
timeout 60 sh -c 'until /usr/local/bin/systemctl is-active -q default.target 2>/dev/null; do sleep 0.1; done'
echo ready
cat
