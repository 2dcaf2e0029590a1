#!/bin/sh
# Prints a line for each full test: its part in test-parts.txt, the directory of its package, and its name.
# The full tests are those that need the build tag "full", and those of the module cmd/certbook-fleet.
set -eu
cd "$(dirname "$0")/.."

template='{{range .TestGoFiles}}{{println (print $.ImportPath "/" .)}}{{end}}'
template=$template'{{range .XTestGoFiles}}{{println (print $.ImportPath "/" .)}}{{end}}'
quick=$(go list -find -f "$template" ./...)
tagged=$(go list -find -tags full -f "$template" ./...)
fleet=$(go list -C cmd/certbook-fleet -find -tags full -f "$template" ./...)
files=$(printf '%s\n' "$tagged" "$fleet" | grep -vxF "$quick" | sed 's|^certbook/||')

# shellcheck disable=SC2086 # The names of files contain no spaces.
awk '
	FILENAME == "lab/test-parts.txt" {
		if (/^[a-z]/) part_of[$2, $3] = $1
		next
	}
	/^func (Test|Fuzz|Example)/ && !/^func TestMain\(/ {
		dir = FILENAME
		sub("/[^/]*$", "", dir)
		name = $2
		sub(/\(.*/, "", name)
		part = "packages"
		if ((dir, "") in part_of) part = part_of[dir, ""]
		if ((dir, name) in part_of) part = part_of[dir, name]
		print part, dir, name
	}
' lab/test-parts.txt $files
