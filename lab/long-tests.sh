#!/bin/sh
# Usage: long-tests.sh today|other
#
# Prints the tests in long-tests.txt whose turn it is today, or all the others. The choice depends only on the date in
# UTC, so a local run takes the same ones as CI. TEST_DATE=2026-12-30 gives the choice of another day.
set -eu
case "${1:-}" in
today | other) ;;
*)
	echo "usage: long-tests.sh today|other" >&2
	exit 2
	;;
esac
day_number=$(($(date -u -d "${TEST_DATE:-now}" +%s) / 86400))

# Neighbours in the list do similar work, so they get different days.
awk -v wanted="$1" -v day_number="$day_number" -v per_day=2 '
	/^[^#]/ { tests[count++] = $0 }
	END {
		cycle_length = int((count + per_day - 1) / per_day)
		for (i = 0; i < count; i++) {
			is_today = ((i % cycle_length) == (day_number % cycle_length))
			turn = is_today ? "today" : "other"
			if (turn == wanted) print tests[i]
		}
	}
' "$(dirname "$0")/long-tests.txt"
