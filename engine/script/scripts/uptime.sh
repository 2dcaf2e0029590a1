#!/bin/sh
# Defines kernel_uptime, which prints the seconds since the kernel was started. The start times of processes and of
# systemd's units count from then.

# In LXC, /proc/uptime has the age of the container. The start of awk itself is on the kernel's clock.
kernel_uptime() {
	awk '{ t = NR == 1 ? $1 : $22 / 100; if (t > up) up = t } END { printf "%.2f", up }' /proc/uptime /proc/self/stat
}
