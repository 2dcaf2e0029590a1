#!/bin/sh
# Ends the local commands that are still running when standard input ends; see orphans.go.
# A line "MARK GROUP" says that a command has started, and a line "MARK" that it has ended.
. ./end.sh
awk '
	NF == 2 { group[$1] = $2 }
	NF == 1 { delete group[$1] }
	END { for (mark in group) print mark, group[mark] }
' | while read -r mark group; do
	end "$mark" "$group" 4>&2 &
done
