#!/bin/sh
# Usage: long-tests.sh today|other
#
# Prints the tests in long-tests.txt whose turn it is today, or all the others. The choice depends only on the date in
# UTC, so a local run takes the same ones as CI. TEST_DATE=2026-12-30 gives the choice of another day.
set -eu
day=$(($(date -u -d "${TEST_DATE:-now}" +%s) / 86400))

# Neighbours in the list do similar work, so they get different days.
awk -v wanted="$1" -v day="$day" -v per_day=2 '
	/^[^#]/ { tests[count++] = $0 }
	END {
		days = int((count + per_day - 1) / per_day)
		for (i = 0; i < count; i++) {
			turn = i % days == day % days ? "today" : "other"
			if (turn == wanted) print tests[i]
		}
	}
' "$(dirname "$0")/long-tests.txt"
