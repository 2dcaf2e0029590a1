#!/bin/sh
# make lint: checks to run before a commit. As root on Debian it installs shellcheck if
# it is missing.
# shellcheck disable=SC2046,SC2086 # file names of this project contain no spaces
set -eu
cd "$(dirname "$0")/.."
fail() {
	echo "$1" >&2
	exit 1
}
unformatted=$(gofmt -l $(git ls-files '*.go'))
[ -z "$unformatted" ] || fail "gofmt -w $unformatted"

# Shell scripts: those that run on hosts, and those for development.
scripts=$(git ls-files '*.sh' .ci/run lab/cluster/rootfs/usr/local/sbin)
shfmt="mvdan.cc/sh/v3/cmd/shfmt@v3.15.0 -ln posix"
go run $shfmt -d $scripts || fail "go run $shfmt -w FILE"
if ! command -v shellcheck >/dev/null 2>&1 && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; then
	echo "installing: shellcheck" >&2
	sh lab/apt/install.sh shellcheck
fi
if command -v shellcheck >/dev/null 2>&1; then
	shellcheck $scripts
elif [ -n "${CI:-}" ]; then
	fail "shellcheck is not installed"
else
	echo "missing: shellcheck; shell scripts are not checked" >&2
fi

lint=github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
top=$PWD
for module in . cmd/certbook-fleet; do
	go vet -C $module ./...
	go vet -C $module -tags full ./...
	go run -C $module $lint run ./...
	go run -C $module $lint run -c "$top/lab/security.yaml" ./... # gosec
done
GOOS=darwin GOARCH=arm64 CGO_ENABLED=0 go build -o /dev/null ./cmd/certbook  # a controller can be a Mac
GOOS=windows GOARCH=amd64 CGO_ENABLED=0 go build -o /dev/null ./cmd/certbook # or a PC
go run ./cmd/certbook lint
go run ./cmd/certbook lint -i playbooks/examples/docker/inventory.yaml -f playbooks/examples/docker/overlay.yaml
for e in external-etcd kubespray systemd; do
	go run ./cmd/certbook lint -i playbooks/examples/$e/inventory.yaml
done
go run ./cmd/certbook fmt --check playbooks || fail "go run ./cmd/certbook fmt playbooks"
for k in playbook overlay steps inventory fleet secrets report; do
	go run ./cmd/certbook schema --no-plugins $k | cmp -s - schema/$k.schema.json || fail "schema/$k.schema.json is out of date; run make schemas"
done
