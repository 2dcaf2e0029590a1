#!/bin/sh
# lab/mutants.sh gives this script to Gremlins as the command go, to correct two of its counts.
# REAL_GO is the real command, and PACKAGES are the packages that get errors.
set -eu
case "$*" in
'test -cover -coverprofile '*)
	# Gremlins only tries errors in what the profile covers, and Go's profiles never cover the
	# condition of a case or a constant. This profile covers everything, so that the tests decide.
	profile=$4
	echo 'mode: set' >"$profile"
	git ls-files '*.go' | sed 's|.*|certbook/&:1.1,99999.1 1 1|' >>"$profile"
	# shellcheck disable=SC2086 # Each package is one argument.
	exec "$REAL_GO" test $PACKAGES
	;;
'test '*)
	# An error that does not compile, such as a minus between strings, must not count as found.
	# Go exits with 1 then, as for a failed test, but Gremlins expects 2.
	if output=$("$REAL_GO" "$@" 2>&1); then exit 0; fi
	case $output in
	*'[build failed]'*) exit 2 ;;
	*) exit 1 ;;
	esac
	;;
*) exec "$REAL_GO" "$@" ;;
esac
