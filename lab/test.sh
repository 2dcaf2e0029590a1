#!/bin/sh
# Usage: test.sh quick|rest|all
#
#   quick  make test: the tests without a build tag. They need only Go and openssl, and none may
#          be skipped. RACE=1 adds the race detector, which needs gcc.
#   rest   make test-rest: installs what the other tests need, and runs only those.
#   all    make test-all: both, with the race detector if there is a gcc.
# shellcheck disable=SC2046,SC2086 # names of packages and flags contain no spaces
set -eu
cd "$(dirname "$0")/.."
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
status=0
race=
tally_flags=

# Tests whose names end with AreBounded try huge inputs, in one goroutine. The race detector finds nothing
# there, but makes them take minutes, and more memory than they allow.
limits='AreBounded$'

# go_test LOG ARGUMENT... runs go test and adds its output to a log.
go_test() {
	log=$logs/$1
	shift
	go test "$@" -count=1 -timeout 70m -json >>"$log" || status=1
}

set_up() {
	tools=${XDG_CACHE_HOME:-$HOME/.cache}/certbook/tools
	PATH=$PATH:$tools:$tools/node_modules/.bin
	sh lab/test-setup.sh "$tools"
	if command -v gcc >/dev/null 2>&1; then race=-race; fi
}

# Many tests wait for processes, so more packages run at once than a small machine has processors.
# The tests of the command line run without the race detector; make race uses it.
run_quick() {
	if [ -z "$race" ]; then
		go_test quick -p 4 ./...
		return
	fi
	go_test quick -p 4 -race -skip "$limits" $(go list ./... | grep -v '/cmd/certbook$')
	go_test quick -run "$limits" $(grep -rl '^func Test.*AreBounded(' --include='*_test.go' . | xargs -n 1 dirname | sort -u)
	go_test quick ./cmd/certbook
}

# full_files prints the test files that are only compiled with the tag "full".
full_files() {
	template='{{range .TestGoFiles}}{{$.ImportPath}}/{{.}} {{end}}{{range .XTestGoFiles}}{{$.ImportPath}}/{{.}} {{end}}'
	untagged=$(go list -f "$template" ./...)
	tagged=$(go list -tags full -f "$template" ./...)
	printf '%s\n' $tagged | grep -vxF "$(printf '%s\n' $untagged)" | sed 's|^certbook/|./|'
}

# full_tests DIR prints the names of the tests in those files of one package.
full_tests() {
	for file in $files; do
		[ "${file%/*}" != "$1" ] || sed -En 's/^func ((Test|Fuzz|Example)[A-Za-z0-9_]*)\(.*/\1/p' "$file"
	done
}

# run_named LOG DIR NAMES FLAG... runs these tests of a package, if there are any.
run_named() {
	[ -n "$3" ] || return 0
	name=$1
	package=$2
	pattern="^($(printf '%s\n' $3 | paste -s -d '|' -))\$"
	shift 3
	go_test "$name" "$package" -tags full -run "$pattern" "$@"
}

run_rest() {
	files=$(full_files)
	# The tests of the command line start the program and kubeadm hundreds of times and mostly
	# wait for them. They run with more parallelism than there are processors, beside the others.
	(
		run_named command ./cmd/certbook "$(full_tests ./cmd/certbook)" -parallel 16
		exit $status
	) &
	command=$!
	for dir in $(dirname $files | sort -u | grep -vx ./cmd/certbook); do
		run_named others "$dir" "$(full_tests "$dir" | grep -v "$limits")" $race
		run_named others "$dir" "$(full_tests "$dir" | grep "$limits")"
	done
	# This is a module of its own, so none of its tests is among the quick ones. They install Temporal's
	# server with micromamba, unless it is in the PATH. With the race detector, the SDK would be compiled a second time.
	go_test fleet -C cmd/certbook-fleet -tags full ./...
	wait $command || status=1
}

case ${1:-} in
quick)
	race=${RACE:+-race}
	tally_flags=-no-skips
	run_quick
	;;
rest)
	set_up
	run_rest
	;;
all)
	set_up
	run_quick
	run_rest
	;;
*)
	echo "usage: test.sh quick|rest|all" >&2
	exit 2
	;;
esac
go run ./lab/tally $tally_flags "$logs"/* || status=1
exit $status
