#!/bin/sh
# Ends the local commands that are still running when standard input ends; see orphans.go.
# A line "MARK NUMBER/START [NOTE]" says that a command has started, and a line "MARK" that it has ended.
# A suspended run cannot send the second line, so the process must also still exist.
. ./end.sh
awk '
	NF >= 2 { process[$1] = $0 }
	NF == 1 { delete process[$1] }
	END { for (mark in process) print process[mark] }
' | while read -r mark process note; do
	case $process in */*) [ -n "$(living "$process")" ] || continue ;; esac # Without /proc, there is no START.
	end "$mark" "${process%/*}" "$note" 4>&2 &
done
