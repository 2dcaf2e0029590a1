#!/bin/sh
# Runs a command that changes an object, and records that in a directory, which has before.json and after.json. What the
# command prints becomes after.json. That file is empty for a deletion.
#
#	change.sh DIRECTORY change|delete COMMAND...
#
# The file "sent" says that the change may have been made. It is on the disk before the command starts, and so are the
# directories above it.
. ../../../engine/script/scripts/flush.sh
directory=$1 verb=$2
shift 2
umask 077
answer=$directory/answer.json
if [ "$verb" = delete ]; then : >"$directory/after.json"; else : >>"$directory/after.json"; fi
flush "$directory/before.json" "$directory/after.json"
: >"$directory/sent" || exit
flush "$directory/sent" "$directory" "$directory/.." "$directory/../.." "$directory/../../.." "$directory/../../../.."
"$@" >"$answer" || exit
if [ "$verb" = change ]; then
	flush "$answer"
	mv -f -- "$answer" "$directory/after.json" || exit
fi
rm -f -- "$answer" "$directory/request.json"
flush "$directory"
