#!/bin/sh
# Stands in for sync. Certbook calls that between all stages of a write, so these are good points to kill it.
[ "${1-}" != --version ] || exec echo 'sync (GNU coreutils)'
[ ! -e "${CERTBOOK_ROOT-}/srv/control/pause-in-sync" ] || exec pause sync
