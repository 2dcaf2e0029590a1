#!/bin/sh
# Prints the names of the changes that a step may have made and that are not undone, one on each line.
#
#	list.sh DIRECTORY-OF-THE-STEP
#
# It prints "earlier" for the file of release 0.13.0 or earlier, "earlier-empty" if that is empty, and "none" if the
# step has no record at all.
if [ -s "$1/object.json" ]; then
	echo earlier
elif [ -f "$1/object.json" ]; then
	echo earlier-empty
elif [ ! -d "$1/changes" ]; then
	echo none
fi
for marker in "$1"/changes/*/sent; do
	if [ -f "$marker" ]; then
		marker=${marker%/sent}
		printf '%s\n' "${marker##*/}"
	fi
done
