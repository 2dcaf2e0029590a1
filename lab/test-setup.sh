#!/bin/sh
# Usage: test-setup.sh DIR [-short]
#
# Installs what the tests with the build tag "full" need. Programs that are not installed as
# Debian packages go into DIR, which test.sh has added to the PATH. Without root, or on another
# distribution, the tests that need a missing program are skipped, or fail in CI. With -short,
# only one version of kubeadm is installed.
set -eu
cd "$(dirname "$0")/.."
tools=$1
shift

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
need mkfs.ext4 e2fsprogs
need losetup mount
need iptables iptables
need ip iproute2
need gcc gcc
need ansible-inventory ansible-core
need csh tcsh
need fish fish
need zsh zsh
need busybox busybox
need gawk gawk
need doas opendoas
need pgrep procps
need git-shell git
need systemd-analyze systemd
need jq jq
need cmark cmark
need age age
need curl curl
need python3 python3
need softhsm2-util softhsm2
need haproxy haproxy
need npm npm
need shellcheck shellcheck
openssl engine pkcs11 >/dev/null 2>&1 || missing="$missing libengine-pkcs11-openssl"
if [ -n "$missing" ]; then
	if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; then
		echo "installing:$missing" >&2
		# shellcheck disable=SC2086 # a list
		sh lab/apt/install.sh $missing
	else
		echo "missing:$missing; the tests that need them are skipped" >&2
	fi
fi

# Only promtool: the package prometheus would start a server on this machine.
if ! command -v promtool >/dev/null 2>&1; then
	if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; then
		echo "downloading: promtool" >&2
		sh lab/apt/install.sh # only updates the lists; a download takes no lock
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
if [ "$(yaml-language-server --version 2>/dev/null)" != $server ]; then
	echo "downloading: yaml-language-server" >&2
	npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$tools" yaml-language-server@$server >/dev/null ||
		echo "missing: yaml-language-server; the test that needs it is skipped" >&2
fi

# actionlint checks the workflow for GitHub Actions. conda-forge has it ready, and Go can build it.
version=1.7.12
if ! command -v actionlint >/dev/null 2>&1; then
	echo "downloading: actionlint" >&2
	if command -v micromamba >/dev/null 2>&1; then
		micromamba create --quiet --yes --no-deps --prefix "$tools/conda" --override-channels --channel conda-forge actionlint==$version >/dev/null
		ln -sf conda/bin/actionlint "$tools/actionlint"
	else
		GOBIN=$tools go install github.com/rhysd/actionlint/cmd/actionlint@v$version
	fi
fi
[ "$(id -u)" = 0 ] || echo "not root: the tests with real kubeadm and sshd are skipped" >&2

# The tests of the command line have no network. The programs of Kubernetes are put into a
# cache outside the checkout.
go mod download
go mod download -C cmd/certbook-fleet
[ "$(id -u)" != 0 ] || go run ./lab/kubeadm/build "$@"
