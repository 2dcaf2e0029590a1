#!/bin/sh -e
# Saves the state of a stopped node: save.sh NAME
. ./kept.sh
mkdir -p /var/lab /var/lib/etcd /var/spool/cron /etc/ssl/etcd /etc/kubernetes /var/lib/kubelet /usr/lib/systemd/system/kubelet.service.d
touch /etc/environment
# shellcheck disable=SC2086 # a list
archive --exclude=var/lib/kubelet/pods -cf "/var/lab/$1.tar" $kept
