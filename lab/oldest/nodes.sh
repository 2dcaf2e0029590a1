#!/bin/sh
# Usage: nodes.sh install|remove CACHE HOST...
#
# Puts the programs of install.sh first in the PATH of running nodes of the lab, such as m1, or takes them away again.
# The nodes keep their kubectl. DOCKER_HOST must name the lab's daemon, unless that is the default one.
set -eu
verb=${1-}
if [ $# -lt 3 ] || { [ "$verb" != install ] && [ "$verb" != remove ]; }; then
	echo "usage: nodes.sh install|remove CACHE HOST..." >&2
	exit 2
fi
prefix=$(sh "$(dirname "$0")/install.sh" "$2")
shift 2
number=${CERTBOOK_LAB:-0}

for host; do
	node=certbook-lab${number#0}-$host
	docker exec "$node" /bin/sh -ec '
		PATH=/usr/bin
		find /usr/local/bin -lname "/opt/oldest/*" -delete
		rm -rf /opt/oldest'
	[ "$verb" = install ] || continue

	tar -C "$prefix" --exclude=kubectl -c bin lib | docker exec -i "$node" /bin/sh -ec '
		PATH=/usr/bin
		mkdir -p /opt/oldest
		tar -C /opt/oldest -x
		ln -s /opt/oldest/bin/* /usr/local/bin/'
	docker exec -i "$node" sh <"$(dirname "$0")/verify.sh"
done
