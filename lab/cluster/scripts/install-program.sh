#!/bin/sh -e
# Installs standard input as a program that takes precedence over the one in /usr/bin.
#
#	install-program.sh NAME
. ./in-node.sh
cat >"/usr/local/bin/$1"
chmod 755 "/usr/local/bin/$1"
