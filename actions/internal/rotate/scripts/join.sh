#!/bin/sh
# Writes BASE.new with the certificate BASE.crt and the key BASE.key: as PEM, or as a copy of a
# kubeconfig in which they replace the certificate OLD, in base64, and the key in the line next to it.
#
#	join.sh BASE [KUBECONFIG OLD]
set -eu
umask 077
if [ $# = 1 ]; then
	cat -- "$1.crt" "$1.key" >"$1.new"
	exit
fi
for f in crt key; do
	base64 -w 0 <"$1.$f"
	echo
done | awk -v old="$3" '
	NR <= 2 { data[NR] = $0; next }
	{ line[++n] = $0 }
	$1 == "client-certificate-data:" && index($0, old) { at[n] }
	END {
		for (i in at) {
			k = line[i + 1] ~ /^ *client-key-data: / ? i + 1 : i - 1
			if (line[k] !~ /^ *client-key-data: /) exit 1
			sub(/: .*/, ": " data[1], line[i])
			sub(/: .*/, ": " data[2], line[k])
			found = 1
		}
		if (!found) exit 1
		for (i = 1; i <= n; i++) print line[i]
	}
' - "$2" >"$1.new" || {
	printf '%s does not have certificate and key in two adjacent lines\n' "$2" >&2
	exit 1
}
