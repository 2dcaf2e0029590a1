# shellcheck shell=sh disable=SC2034 # other scripts use it
# The directories that a snapshot contains.
kept="etc/kubernetes etc/ssl/etcd var/lib/etcd var/lib/kubelet var/spool/cron root home/ops etc/environment etc/sudoers.d etc/systemd/system usr/lib/systemd/system/kubelet.service.d"
# tar with the attributes of SELinux.
archive() { tar -C / --xattrs --xattrs-include=security.selinux "$@"; }
