#!/bin/sh
# Appends the private key of a PEM file, or the first one of a kubeconfig, to a PEM file.
#
#	append-key.sh FILE KEY-FILE
set -eu
. ./key-functions.sh
{
	pem_key "$2"
	embedded_keys "$2" | head -n 1 | base64 -d
} >>"$1"
