#!/bin/sh
# Gives files another name, under which rejoin-links.sh finds their inodes after they were replaced.
#
#	hold-links.sh FILE...
set -eu
for file; do
	file=$(readlink -f -- "$file")
	rm -f -- "$file.links.certbook-new"
	ln -- "$file" "$file.links.certbook-new"
done
