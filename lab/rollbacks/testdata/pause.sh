#!/bin/sh
# Tells the test that the run has reached a point, and waits for its answer: pause POINT
#
# If the answer is not "go", Certbook has been killed. The script then ends its caller, as a lost connection would.
control=${CERTBOOK_ROOT-}/srv/control
printf '%s %s\n' "$1" "$PPID" >"$control/reached"
read -r answer <"$control/answer"
[ "$answer" = go ] || kill "$PPID"
