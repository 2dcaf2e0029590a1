#!/bin/sh
# make test: install what the tests need, and run all of them. As root on Debian it
# installs missing programs. Otherwise the tests that need them are skipped, or fail in CI.
set -eu
cd "$(dirname "$0")/.."

need() { # program, Debian package
	command -v "$1" >/dev/null 2>&1 || [ -x "/usr/sbin/$1" ] || missing="$missing $2"
}
missing=
need sshd openssh-server
need ssh-keygen openssh-client
need sudo sudo
need openssl openssl
need setfattr attr
need setfacl acl
need keyctl keyutils
need chattr e2fsprogs
need iptables iptables
need ip iproute2
need gcc gcc
need ansible-inventory ansible-core
need csh tcsh
need busybox busybox
need gawk gawk
need doas opendoas
need pgrep procps
need git-shell git
need systemd-analyze systemd
need jq jq
need curl curl
need python3 python3
need softhsm2-util softhsm2
need npm npm
openssl engine pkcs11 >/dev/null 2>&1 || missing="$missing libengine-pkcs11-openssl"
if [ -n "$missing" ]; then
	if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; then
		echo "installing:$missing" >&2
		apt-get update -qq
		# shellcheck disable=SC2086 # a list
		DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $missing >/dev/null
	else
		echo "missing:$missing; the tests that need them are skipped" >&2
	fi
fi

# Only promtool: the package prometheus would start a server on this machine.
tools=${XDG_CACHE_HOME:-$HOME/.cache}/certbook/tools
PATH=$PATH:$tools
if ! command -v promtool >/dev/null 2>&1; then
	if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; then
		echo "downloading: promtool" >&2
		apt-get update -qq
		mkdir -p "$tools"
		download=$(mktemp -d)
		(
			cd "$download"
			apt-get -o APT::Sandbox::User=root download -qq prometheus >/dev/null
			dpkg-deb --fsys-tarfile prometheus_*.deb | tar -xO ./usr/bin/promtool >promtool
			chmod 755 promtool
			mv promtool "$tools/"
		)
		rm -rf "$download"
	else
		echo "missing: promtool; the tests that need it are skipped" >&2
	fi
fi

# The YAML language server of editors. Version 2 needs Node.js 22, which Debian does not have yet.
server=1.25.0
PATH=$PATH:$tools/node_modules/.bin
if [ "$(yaml-language-server --version 2>/dev/null)" != $server ]; then
	echo "downloading: yaml-language-server" >&2
	npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$tools" yaml-language-server@$server >/dev/null ||
		echo "missing: yaml-language-server; the test that needs it is skipped" >&2
fi
[ "$(id -u)" = 0 ] || echo "not root: the tests with real kubeadm and sshd are skipped" >&2

# The tests of the command line have no network. The real kubeadm binaries are put into a
# cache outside the checkout.
go mod download
go mod download -C cmd/certbook-fleet
[ "$(id -u)" != 0 ] || go run ./lab/kubeadm/build

race=-race
command -v gcc >/dev/null 2>&1 || race=
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
status=0
# The tests of the command line start the program and kubeadm hundreds of times and mostly
# wait for them. They run with more parallelism than there are processors, in parallel with
# the others, and without the race detector (make race uses it).
go test -parallel 16 -count=1 -timeout 55m -json ./cmd/certbook >"$logs/command" &
command=$!
# The tests of limits do a lot of work in one goroutine. The race detector finds nothing
# there, but makes them take minutes, and more memory than they allow.
limits='AreBounded$'
# shellcheck disable=SC2046 # a list
go test -run "$limits" -count=1 -json $(grep -rl "^func Test.*AreBounded(" --include='*_test.go' . | xargs -n 1 dirname | sort -u) >"$logs/limits" || status=$?
# shellcheck disable=SC2046 # a list
go test $race -skip "$limits" -count=1 -timeout 55m -json $(go list ./... | grep -v '/cmd/certbook$') >"$logs/others" || status=$?
# A module of its own. Its tests install Temporal's server with micromamba, unless it is in the PATH.
# With the race detector, the SDK would be compiled a second time.
go test -C cmd/certbook-fleet -count=1 -timeout 55m -json ./... >"$logs/fleet" || status=$?
wait $command || status=$?
go run ./lab/tally "$logs/limits" "$logs/others" "$logs/fleet" "$logs/command"
exit $status
