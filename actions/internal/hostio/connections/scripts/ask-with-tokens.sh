#!/bin/sh
# Asks an API server whether it is ready, sends it one request with the token in each file, and prints
# the responses. All requests share one connection. Nothing is sent unless the server proves that it is
# the API server of the cluster with that CA. The tokens only pass through a pipe: printf is built in.
#
#	ask-with-tokens.sh SECONDS ADDRESS CA-FILE FILE...
#
# A FILE with the name token has nothing but a token. Any other one is a kubeconfig.
seconds=$1 address=$2 ca=$3 name=kubernetes.default.svc
shift 3
{
	printf 'GET /readyz HTTP/1.1\r\nHost: %s\r\n\r\n' "$name"
	for file; do
		token=
		case $file in
		*/token) read -r token <"$file" ;;
		*) token=$(sed -n "s/^\([^#]*[ \"{]\)\{0,1\}token\"\{0,1\}: *[\"']\{0,1\}\([^ \"',}]*\).*/\2/p" <"$file") ;;
		esac
		case $token in *[!A-Za-z0-9._~+/=-]*) token=damaged ;; esac
		printf 'GET /version HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\n\r\n' "$name" "$token"
	done
	printf 'GET /version HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n' "$name"
} 2>/dev/null | timeout "$seconds" openssl s_client -quiet -connect "$address" -servername "$name" \
	-CAfile "$ca" -partial_chain -verify 9 -verify_hostname "$name" -verify_return_error
