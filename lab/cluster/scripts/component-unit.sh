#!/bin/sh -e
# Turns static pods of a master into systemd units with the same flags.
#
#	component-unit.sh COMPONENT...
. ./in-node.sh
for component; do
	manifest=/etc/kubernetes/manifests/$component.yaml
	flags=$(sed -n 's/^ *- \(--.*\)/  \1 \\/p' "$manifest")
	# Like the kubelet for a pod, systemd starts the program again and again. An API server does not end
	# while it has watches, so it is killed after the time that Certbook gives a container.
	printf '%s\n' '[Unit]' StartLimitIntervalSec=0 '' '[Service]' "ExecStart=/usr/local/bin/$component \\" "${flags% \\}" \
		Restart=always RestartSec=2s TimeoutStopSec=5s '' '[Install]' WantedBy=multi-user.target >"/etc/systemd/system/$component.service"
	rm "$manifest"
done
systemctl daemon-reload
for component; do
	tries=180
	while pgrep -f "^$component " >/dev/null; do
		tries=$((tries - 1))
		[ "$tries" != 0 ] || {
			echo "the pod of $component does not end" >&2
			exit 1
		}
		sleep 1
	done
	systemctl enable --now "$component"
done
