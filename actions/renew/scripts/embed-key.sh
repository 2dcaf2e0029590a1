#!/bin/sh
# Appends a private key to a kubeconfig that ends with its user's certificate.
#
#	embed-key.sh KUBECONFIG KEY-FILE
set -eu
key=$(base64 -w 0 <"$2")
cat >>"$1" <<END
    client-key-data: $key
END
