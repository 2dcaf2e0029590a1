// Package kubeadm provides several versions of the real kubeadm for tests, and
// directory trees of control-plane nodes created by them.
//
// Each version is taken from conda-forge, or built from published Go modules, and cached
// outside the checkout, so that only the first use needs the network. The directories
// v1.* are separate modules with upstream's main package.
//
//	go run ./lab/kubeadm/build
//
// [Binary] returns such a program. [Layout] returns a tree with everything that
// `kubeadm init` writes to /etc/kubernetes and /var/lib/kubelet on a node. No cluster
// runs there, and nothing uses the network. [Reissue], [Corrupt] and [ReplaceKey] break
// a tree in the same ways as real nodes break.
package kubeadm

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"certbook/lab/binaries"
)

// Versions returns the versions that can be built, oldest first. The oldest one still
// uses `kubeadm alpha certs` and does not support certificateValidityPeriod.
func Versions() []string {
	return []string{"1.19.16", "1.34.3", "1.37.2"}
}

// Usual is the one of Versions that most tests use. It need not be compiled, because conda-forge has it.
const Usual = "1.34.3"

// packages are the packages of conda-forge with the kubeadm of those Versions that it has.
var packages = map[string][]string{Usual: {"kubernetes-node"}}

// Binary returns the path of a kubeadm of one of Versions, which is the only file in
// its directory. If it is not cached, it is built, which takes minutes, and needs the
// module proxy the first time. With -short, a test that needs another version than Usual is skipped.
func Binary(tb testing.TB, version string) string {
	tb.Helper()
	needRoot(tb) // it is of little use without root, and takes long to build
	if testing.Short() && version != Usual {
		tb.Skipf("make test-all runs this with kubeadm %s", version)
	}
	path, err := Build(tb.Context(), version, os.Stderr)
	if err != nil {
		tb.Fatal(err)
	}
	return path
}

// Build returns the path of a kubeadm of one of Versions, and builds it if it is not
// cached; see [binaries.Build].
func Build(ctx context.Context, version string, progress io.Writer) (string, error) {
	source, err := sourceDir(version)
	if err != nil {
		return "", fmt.Errorf("kubeadm %s: %w", version, err)
	}
	dir, err := binaries.Build(ctx, binaries.Source{
		Name: "kubeadm", Version: version, Dir: source, Packages: []string{"."}, Program: "kubeadm",
		LDFlags: binaries.Kubernetes(version), Conda: packages[version],
	}, progress)
	return filepath.Join(dir, "kubeadm"), err
}

// majorMinor returns "1.34" for "1.34.3".
func majorMinor(version string) string {
	return version[:max(0, strings.LastIndexByte(version, '.'))]
}

// sourceDir returns the directory of the module for version. It is next to this file
// or, if the compiler removed the paths, below the module of the working directory.
func sourceDir(version string) (string, error) {
	name := "v" + majorMinor(version)
	if _, file, _, ok := runtime.Caller(0); ok && filepath.IsAbs(file) {
		if dir := filepath.Join(filepath.Dir(file), name); requires(dir, version) {
			return dir, nil
		}
	}
	wd, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("find module: %w", err)
	}
	for dir := wd; ; dir = filepath.Dir(dir) {
		if source := filepath.Join(dir, "lab", "kubeadm", name); requires(source, version) {
			return source, nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("no module for it in lab/kubeadm above %s (known: %s)", wd, strings.Join(Versions(), ", "))
		}
	}
}

// requires reports whether dir contains a module that requires this version.
func requires(dir, version string) bool {
	mod, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	return err == nil && strings.Contains(string(mod), "k8s.io/kubernetes v"+version+"\n")
}
