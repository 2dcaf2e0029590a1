#!/bin/sh
# Prints two files of a directory: the one with the latest mtime, and the one with the latest ctime. Each has its time,
# a slash, its name and a NUL. Names with a newline are left out.
#
#	newest-files.sh DIRECTORY
cd -- "$1" || exit
for time in %y %z; do
	TZ=UTC find -L . -maxdepth 1 -type f ! -name '*
*' -exec stat -L -c "$time%n" {} + 2>/dev/null | LC_ALL=C sort | tail -n 1 | tr '\n' '\000'
done
