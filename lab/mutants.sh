#!/bin/sh
# make mutants: make small errors in the last commit, one at a time, and report which of
# them the quick tests in the same package miss. To try every error takes days, so this tries
# those in SHARE percent of the lines (4), chosen at random by SEED (1). PKG selects files
# with a regular expression, as PKG='^actions/kube/'.
set -eu
cd "$(dirname "$0")/.."
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
GOBIN=$dir/bin go install github.com/go-gremlins/gremlins/cmd/gremlins@v0.6.0
git clone -q . "$dir/certbook"
cd "$dir/certbook"
git config user.name mutants
git config user.email mutants@localhost
git config diff.context 0

files=$(git ls-files '*.go' | grep -Ev '_test\.go$|test/|^(cmd|lab)/' | grep -E -- "${PKG:-.}")
packages=$(echo "$files" | sed 's|\(.*\)/.*|./\1|' | sort -u)

# The time limit for an error is a multiple of the first run of the tests. A new comment
# makes that run compile the packages, as each later one must.
for file in $files; do echo "// $dir" >>"$file"; done
git commit -qam 'Keep the packages out of the build cache'
kept=$(git rev-parse HEAD)

# Gremlins can be told to change only the lines that differ from a commit: one without the sample.
echo "$files" |
	xargs awk -v seed="${SEED:-1}" -v share="${SHARE:-4}" '
		BEGIN { srand(seed) }
		FNR == 1 { if (file) close(file); file = FILENAME ".rest"; printf "" >file }
		rand() * 100 >= share { print >file }'
git ls-files '*.go' | while read -r file; do
	if [ -e "$file.rest" ]; then mv "$file.rest" "$file"; fi
done
git commit -qam 'Leave out the sample'
sample=$(git rev-parse HEAD)
git checkout -q "$kept" -- .
git commit -qm 'Bring the sample back'

install -m 755 lab/mutants-go.sh "$dir/bin/go"
real_go=$(command -v go)
export CGO_ENABLED=0 GOFLAGS='-trimpath -buildvcs=false -vet=off -gcflags=certbook/...=-dwarf=false -ldflags=-w -parallel=8'
REAL_GO=$real_go PACKAGES=$packages PATH=$dir/bin:$PATH gremlins unleash --diff "$sample" \
	--invert-logical --invert-loopctrl --output-statuses lktv --timeout-coefficient 4 --workers "${WORKERS:-2}" .
