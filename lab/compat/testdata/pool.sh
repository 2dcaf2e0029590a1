#!/bin/sh
# A plug-in that uses all of protocol 1, and writes down what it is told.
set -eu
if [ "$CERTBOOK_OPERATION" = describe ]; then
	cat <<'END'
{"protocols": [1], "summary": "change a pool", "doc": "For tests.", "verb": "drain", "operations": ["check", "apply", "revert"],
 "arguments": {"required": ["state"], "properties": {
  "host": {"type": "string", "default": "${host.name}", "description": "the member", "examples": ["m1"]},
  "state": {"type": "string", "enum": ["drained", "gone"]},
  "token": {"type": "string", "writeOnly": true},
  "weight": {"type": "integer", "minimum": 0, "maximum": 9},
  "slow": {"type": "boolean"},
  "ports": {"type": "array", "items": {"type": "integer"}},
  "labels": {"type": "object", "additionalProperties": {"type": "string"}}}},
 "outputs": {"properties": {"left": {"type": "integer"}}}}
END
	exit
fi
arguments=$(cat)
echo "$CERTBOOK_OPERATION $CERTBOOK_PROTOCOL $CERTBOOK_STEP ${CERTBOOK_RUN:+RUN} $arguments" >>"$HOME/told"
case $CERTBOOK_OPERATION$arguments in
check*)
	if grep -qF "$arguments" "$HOME/pool"; then
		echo '{"outputs": {"left": 2}, "warnings": ["only two are left"]}'
	else
		echo '{"changes": [{"subject": "member", "from": "in the pool", "to": "drained", "why": "it is renewed"}]}'
	fi
	;;
apply*gone*)
	echo '{"error": "the pool has no other host", "unchanged": true}'
	exit 1
	;;
apply*)
	echo "$arguments" >>"$HOME/pool"
	echo '{"outputs": {"left": 2}}'
	;;
*) : >"$HOME/pool" ;;
esac
