#!/bin/sh
# make mutants: make small errors in the last commit, one at a time, and report which of
# them the tests in the same package miss. To try every error takes days, so this tries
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

# Gremlins runs all tests below a directory to learn what they cover, and how long they take.
git rm -rq cmd lab
git ls-files '*_test.go' | grep -Ev -- "${PKG:-.}" | xargs -r git rm -q
git commit -qm 'Keep the tests beside the code'
kept=$(git rev-parse HEAD)

# It can be told to change only the lines that differ from a commit: one without the sample.
git ls-files '*.go' | grep -Ev '_test\.go$|test/|^playbooks/' | grep -E -- "${PKG:-.}" |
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

GOFLAGS='-tags=full -trimpath -buildvcs=false -vet=off -ldflags=-w -parallel=8' "$dir/bin/gremlins" unleash --diff "$sample" \
	--invert-logical --invert-loopctrl --output-statuses lctv --timeout-coefficient 3 --workers "${WORKERS:-2}" .
