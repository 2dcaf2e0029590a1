#!/bin/sh
# Ends a command on the local machine, which has no wrapper: end-local.sh GROUP [NOTE]
# The command's marker is in the environment, where other users cannot read it.
. ./end.sh
# shellcheck disable=SC2154 # mark is an environment variable
end "$mark" "$1" "${2:-}" 4>&2 2>/dev/null
