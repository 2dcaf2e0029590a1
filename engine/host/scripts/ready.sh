# shellcheck shell=sh
# If the first argument is not empty, prints on both streams that the program is running. Earlier
# output is from sudo or startup files.
# Hardened systems export TMOUT, with which bash's read gives up as if the connection were lost.
unset TMOUT
if [ -n "$1" ]; then
	printf '\001certbook-ready\n'
	printf '\001certbook-ready\n' >&2
fi
