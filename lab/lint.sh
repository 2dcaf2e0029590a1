#!/bin/sh
# make lint: checks to run before a commit. As root on Debian it installs shellcheck if
# it is missing. SHORT=1 leaves out what needs the source compiled again: without build tags, and for other systems.
# shellcheck disable=SC2046,SC2086 # file names of this project contain no spaces
set -eu
cd "$(dirname "$0")/.."
status=0

# The compiler and the linters are faster if they collect their garbage less often.
export GOGC="${GOGC:-200}"

# fail reports a problem. The later checks still run.
fail() {
	echo "$1" >&2
	status=1
}

# built PACKAGE VERSION prints the path of a Go program, which it builds the first time.
built() {
	dir=${XDG_CACHE_HOME:-$HOME/.cache}/certbook/linters/$(go env GOVERSION)/${1##*/}-$2
	[ -x "$dir/${1##*/}" ] || GOBIN=$dir go install "$1@$2" >&2 || return
	echo "$dir/${1##*/}"
}
shfmt="$(built mvdan.cc/sh/v3/cmd/shfmt v3.15.0) -ln posix"
lint=$(built github.com/golangci/golangci-lint/v2/cmd/golangci-lint v2.15.0)

unformatted=$(gofmt -l $(git ls-files '*.go'))
[ -z "$unformatted" ] || fail "gofmt -w $unformatted"

# Shell scripts: those that run on hosts, and those for development.
scripts=$(git ls-files '*.sh' .ci lab/cluster/rootfs/usr/local/sbin)
$shfmt -d $scripts || fail "$shfmt -w FILE"
if ! command -v shellcheck >/dev/null 2>&1 && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; then
	echo "installing: shellcheck" >&2
	sh lab/apt/install.sh shellcheck
fi
if command -v shellcheck >/dev/null 2>&1; then
	shellcheck $scripts || status=1
elif [ -n "${CI:-}" ]; then
	fail "shellcheck is not installed"
else
	echo "missing: shellcheck; shell scripts are not checked" >&2
fi

# golangci-lint includes go vet, but it misses the few files that its build tags exclude.
top=$PWD
for module in . cmd/certbook-fleet; do
	[ -n "${SHORT:-}" ] || go vet -C $module ./... || status=1
	(cd $module && "$lint" run ./...) || status=1
	(cd $module && "$lint" run -c "$top/lab/security.yaml" ./...) || status=1 # gosec
done
if [ -z "${SHORT:-}" ]; then
	GOOS=darwin GOARCH=arm64 CGO_ENABLED=0 go build -o /dev/null ./cmd/certbook  # a controller can be a Mac
	GOOS=windows GOARCH=amd64 CGO_ENABLED=0 go build -o /dev/null ./cmd/certbook # or a PC
fi
go run ./cmd/certbook lint
go run ./cmd/certbook lint -i playbooks/examples/docker/inventory.yaml -f playbooks/examples/docker/overlay.yaml
for e in external-etcd kubespray systemd; do
	go run ./cmd/certbook lint -i playbooks/examples/$e/inventory.yaml
done
go run ./cmd/certbook fmt --check playbooks || fail "go run ./cmd/certbook fmt playbooks"
for k in playbook overlay steps inventory fleet secrets report; do
	go run ./cmd/certbook schema --no-plugins $k | cmp -s - schema/$k.schema.json || fail "schema/$k.schema.json is out of date; run make schemas"
done
exit $status
