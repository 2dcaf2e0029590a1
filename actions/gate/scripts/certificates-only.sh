#!/bin/sh
# Filters a page of Secrets that a command prints, as the API server has written it. Prints a page
# with the same token for the next one, and an item for each field that begins with a certificate:
#
#	{"namespace": ..., "name": ..., "pem": base64 of the text between BEGIN and END}
#
#	certificates-only.sh COMMAND...
#
# Private keys never leave the host. Nothing is decoded, which would take processes for each field:
# five dashes in a text are always LS0t at a multiple of four in its base64. So the first of these
# after BEGIN is the next line of dashes, and it must be END CERTIFICATE, in one of three alignments.
awk="awk"
if command -v mawk >/dev/null 2>&1; then awk=mawk; fi # the fastest
# shellcheck disable=SC2016 # for awk
filter='
function value(text, key) {
	text = substr(text, index(text, key) + length(key))
	return substr(text, 1, index(text, "\"") - 1)
}
BEGIN { RS = ","; begin = "\":\"LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0t" }
{ last = $0 }
!items && index($0, "\"continue\":\"") { token = value($0, "\"continue\":\"") }
!items && index($0, "\"items\":[") { items = 1; printf "{\"metadata\":{\"continue\":\"%s\"},\"items\":[", token }
!items { next }
index($0, "\"metadata\":{\"name\":\"") { name = value($0, "\"name\":\""); space = ""; next }
space == "" && index($0, "\"namespace\":\"") == 1 { space = value($0, "\"namespace\":\"") }
index($0, begin) {
	pem = value($0, begin)
	for (at = 0; (more = index(substr(pem, at + 1), "LS0t")) && (at += more) % 4 != 1; ) continue
	if (more && substr(pem, at, 16) ~ /^LS0t(LS1FTkQgQ0VS|LUVORCBDRVJU|RU5EIENFUlRJ)$/) {
		printf "%s{\"namespace\":\"%s\",\"name\":\"%s\",\"pem\":\"%s\"}\n", comma, space, name, substr(pem, 1, at - 1)
		comma = ","
	}
}
END { if (items && last ~ /[]][}]\n?$/) print "]}" }'
exec 3>&1
status=$({ { "$@" || printf %s $? >&4; } | "$awk" "$filter" >&3; } 4>&1) || exit
exit "${status:-0}"
