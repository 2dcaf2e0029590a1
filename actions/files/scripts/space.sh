#!/bin/sh
# Prints the size of a directory, and the free space for its copy, both in KiB. If there are too few inodes for the
# copy, it also prints how many it needs, and how many are free.
#
#	space.sh DIRECTORY COPY [-o TEST-OF-FIND...]...
#
# The tests select the entries that are left out.
set -eu
d=$2
while [ ! -e "$d" ]; do d=$(dirname -- "$d"); done
cd -- "$1"
shift 2
used=$(find . -mindepth 1 \( -false "$@" \) -prune -o -printf '%D:%i %k\n' | awk '!seen[$1]++ {size += $2; n++} END {printf "%.0f %.0f", size, n}')
printf '%s\n' "${used% *}"
df -Pk -- "$d" | awk 'NR==2 {print $4}'

# The directories above the copy, its mark and its description also take inodes. btrfs and others count none.
stat -f -c '%c %d' -- "$d" | awk -v need=$((${used#* } + 8)) '$1 > 0 && $2 >= 0 && $2 < need {print need, $2}'
