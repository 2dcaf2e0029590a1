#!/bin/sh
# Usage: test.sh quick|setup|rest|all
#        test.sh compat FLAG...
#        test.sh only ./PACKAGE FLAG...
#
#   quick  make test: the tests without a build tag. They need only Go and openssl, and none may
#          be skipped. Go repeats only those whose code has changed, unless CI is set. RACE=1 adds
#          the race detector, which needs gcc.
#   setup  make test-setup: installs what the other tests need.
#   rest   make test-rest: installs that, and runs only those tests.
#   all    make test-all: both, with the race detector if there is a gcc, and compat for every release.
#   compat make compat: compares the program with earlier releases.
#   only   runs go test on one package, and summarizes its output like the others.
#
# SHORT=1 leaves out the race detector and most tests in long-tests.txt, and passes -short to the
# others. If TEST_LOGS names a directory, the output of go test is also kept there.
# shellcheck disable=SC2046,SC2086 # names of packages and flags contain no spaces
set -eu
cd "$(dirname "$0")/.."
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
status=0
race=
tally_flags=
short=${SHORT:+-short}
count=-count=1 # This flag keeps Go from using the result of an earlier run.

# The compiler and the many short-lived programs of the tests are faster if they collect their garbage less often.
export GOGC="${GOGC:-400}"

# Tests whose names end with AreBounded try huge inputs, in one goroutine. The race detector finds nothing
# there, but makes them take minutes, and more memory than they allow. TestEveryDamage is too long for it as well;
# TestRandomDamages runs the same code with the race detector.
limits='AreBounded$|^TestEveryDamage'

# go_test LOG ARGUMENT... runs go test and adds its output to a log. go vet is left to make lint.
go_test() {
	log=$logs/$1
	shift
	go test "$@" $short $count -vet=off -timeout 70m -json >>"$log" || status=1
}

# The packages with the tests of the command line, except that of the manual's pages. The slowest comes first, so that it starts first.
pages=./cmd/acceptance/pages
commands="./cmd/acceptance/renewal $(printf '%s\n' ./cmd/acceptance/* | grep -vx -e ./cmd/acceptance/renewal -e $pages) ./cmd/internal/cli"

# except_commands copies a list of directories or import paths, without those packages.
except_commands() {
	grep -Ev '/cmd/(acceptance/|internal/cli$)'
}

# skip_long ./DIR... prints the flag of go test that leaves out the long tests of these packages, if SHORT is set.
# It keeps those whose turn it is today.
skip_long() {
	[ -n "$short" ] || return 0
	long=$(sh lab/long-tests.sh other | awk -v dirs=" $* " 'index(dirs, " ./" $1 " ") { print $2 }' | paste -s -d '|' -)
	[ -z "$long" ] || echo "-skip=^($long)\$"
}

set_up() {
	tools=${XDG_CACHE_HOME:-$HOME/.cache}/certbook/tools
	PATH=$PATH:$tools:$tools/node_modules/.bin
	sh lab/test-setup.sh "$tools" $short
	if [ -z "$short" ] && command -v gcc >/dev/null 2>&1; then race=-race; fi
}

# reads_checkout_unseen prints the packages whose tests let another program read the checkout, such as the go command.
# Go does not see what that program reads, so it would keep a result that is out of date.
reads_checkout_unseen() {
	go list ./lab/...
	go list -f '{{range .TestGoFiles}}{{$.Dir}}/{{.}} {{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{.}} {{end}}' ./... |
		xargs grep -lE 'exec\.Command.*"(go|git|make)"' | xargs -r -n 1 dirname | xargs -r go list
}

# run_changed runs the quick tests, except those that have passed with the same code and files.
run_changed() {
	always=$(reads_checkout_unseen | sort -u)
	go_test quick -p 4 $always
	count=
	go_test quick -p 4 $(go list ./... | grep -vxF "$always")
}

# Many tests wait for processes, so more packages run at once than a small machine has processors.
# The tests of the command line run without the race detector; make race uses it.
run_quick() {
	if [ -z "$race" ]; then
		go_test quick -p 4 ./...
		return
	fi
	go_test quick -p 4 -race -skip "$limits" $(go list ./... | except_commands)
	go_test quick -run "$limits" $(grep -rlE '^func Test(.*AreBounded|EveryDamage)\(' --include='*_test.go' . | xargs -n 1 dirname | sort -u)
	go_test quick -p 4 ./cmd/acceptance/... ./cmd/internal/cli
}

# full_files prints the test files that are only compiled with the tag "full".
full_files() {
	template='{{range .TestGoFiles}}{{$.ImportPath}}/{{.}} {{end}}{{range .XTestGoFiles}}{{$.ImportPath}}/{{.}} {{end}}'
	untagged=$(go list -f "$template" ./...)
	tagged=$(go list -tags full -f "$template" ./...)
	printf '%s\n' $tagged | grep -vxF "$(printf '%s\n' $untagged)" | sed 's|^certbook/|./|'
}

# full_tests DIR... prints the names of the tests in those files of these packages.
full_tests() {
	for dir; do
		for file in $files; do
			[ "${file%/*}" != "$dir" ] || sed -En 's/^func ((Test|Fuzz|Example)[A-Za-z0-9_]*)\(.*/\1/p' "$file"
		done
	done
}

# run_named LOG DIRS NAMES FLAG... runs these tests of these packages, if there are any.
run_named() {
	[ -n "$3" ] || return 0
	name=$1
	packages=$2
	pattern="^($(printf '%s\n' $3 | paste -s -d '|' -))\$"
	shift 3
	go_test "$name" $packages -tags full -run "$pattern" $(skip_long $packages) "$@"
}

run_rest() {
	if [ -n "$short" ]; then
		echo "Of the tests in lab/long-tests.txt, it is the turn of these. TEST_DATE=${TEST_DATE:-$(date -u +%F)} chooses them again."
		sh lab/long-tests.sh today
	fi
	files=$(full_files)
	# Each page has a terminal, and so a session of its own. Linux may share the processors among sessions, and not
	# among processes. Beside the pages, all other tests together would get so little time that kubeadm misses its limit.
	run_named commands $pages "$(full_tests $pages)" -parallel 8
	(
		# The tests of the command line start the program and kubeadm hundreds of times and mostly
		# wait for them. Sixteen of them run at once, in two packages, beside the other tests.
		run_named commands "$commands" "$(full_tests $commands)" -p 2 -parallel 8
		# This is a module of its own, so none of its tests is among the quick ones. They install Temporal's
		# server with micromamba, unless it is in the PATH. With the race detector, the SDK would be compiled a second time.
		go_test commands -C cmd/certbook-fleet -tags full $(skip_long ./cmd/certbook-fleet) ./...
		exit $status
	) &
	background=$!
	for dir in $(dirname $files | sort -u | except_commands); do
		run_named others "$dir" "$(full_tests "$dir" | grep -Ev "$limits")" $race
		run_named others "$dir" "$(full_tests "$dir" | grep -E "$limits")"
	done
	wait $background || status=1
}

run_compat() {
	go_test compat ./lab/compat -tags compat -parallel 6 $(skip_long ./lab/compat) "$@"
}

case ${1:-} in
quick)
	race=${RACE:+-race}
	tally_flags=-no-skips
	# make build compiles with these flags, so each package is compiled only once for both. The race detector needs cgo.
	if [ -z "$race" ]; then
		GOFLAGS="$(go env GOFLAGS) -trimpath"
		export GOFLAGS CGO_ENABLED=0
	fi
	if [ -n "$race${CI:-}" ]; then run_quick; else run_changed; fi
	;;
setup)
	set_up
	exit
	;;
rest)
	set_up
	run_rest
	;;
all)
	set_up
	run_quick
	run_rest
	run_compat -every-release
	;;
compat)
	shift
	run_compat "$@"
	;;
only)
	shift
	go_test only "$@" $(skip_long "$1")
	;;
*)
	echo "usage: test.sh quick|setup|rest|all, test.sh compat FLAG..., or test.sh only ./PACKAGE FLAG..." >&2
	exit 2
	;;
esac
[ -z "${TEST_LOGS:-}" ] || cat "$logs"/* >"$TEST_LOGS/${logs##*/}"
go run ./lab/tally $tally_flags "$logs"/* || status=1
exit $status
