#!/bin/sh
# make bench-compare BASE=COMMIT: run the Go benchmarks of a commit and of the working tree in
# turns, and print what has changed. PKG selects packages, ROUNDS how often each runs.
set -eu
cd "$(dirname "$0")/.."
base=$(git rev-parse --verify "${BASE:-origin/main}^{commit}") rounds=${ROUNDS:-8}
packages=${PKG:-$(git grep --untracked -l '^func Benchmark' -- '*_test.go' | xargs -n 1 dirname | sort -u)}
dir=$(mktemp -d)
trap 'git worktree remove --force "$dir/base" 2>/dev/null; rm -rf "$dir"' EXIT
trap 'exit 130' INT TERM
git worktree add --quiet --detach "$dir/base" "$base"
for pkg in $packages; do
	name=$(echo "$pkg" | tr / -)
	(cd "$dir/base" && [ -d "$pkg" ] && go test -tags full -vet=off -c -o "$dir/old-$name" "./$pkg") || :
	go test -tags full -vet=off -c -o "$dir/new-$name" "./$pkg"
done
: >"$dir/old.txt"
for _ in $(seq "$rounds"); do
	for pkg in $packages; do
		name=$(echo "$pkg" | tr / -)
		for side in old new; do
			[ ! -x "$dir/$side-$name" ] || (cd "$pkg" && "$dir/$side-$name" -test.run '^$' -test.bench . -test.benchtime 0.2s) >>"$dir/$side.txt"
		done
	done
done
cd "$dir"
go run golang.org/x/perf/cmd/benchstat@v0.0.0-20260929162123-406019bb8b68 old.txt new.txt
