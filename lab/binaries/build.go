// Package binaries puts the programs that tests and the lab need into a cache outside the
// checkout. They come from conda-forge if it has them and micromamba is installed.
// Otherwise they are built from published Go modules, one for each minor version:
//
//	kubernetes-X.Y  kubeadm, kubelet, kubectl, kube-proxy and the control plane
//	etcd-X.Y        etcd, etcdctl, etcdutl
//	containerd-X.Y  containerd, its shim, ctr
//	crictl-X.Y      crictl
//	node            our own small programs that run on the lab's nodes
//
// Each of these directories is a separate module, because Certbook itself does not
// depend on Kubernetes.
package binaries

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// Source defines what to build from a module.
type Source struct {
	Name     string   // of the cached directory and in messages
	Version  string   // likewise
	Dir      string   // the module's directory; "" if the programs only exist as packages
	Packages []string // packages to build; each program is named after the last element of its package
	Program  string   // name of the program if there is only one package; "" for that of the package
	LDFlags  string
	Conda    []string // packages of conda-forge that have the programs in this version, if any
}

// Build returns the directory that contains the programs of s and nothing else. It
// fetches or builds them if they are not in the cache. Processes that need the same programs at
// the same time wait for a single build. Progress is written to progress, nothing if
// the programs are cached.
//
// The cache is $CERTBOOK_CACHE, or certbook in the user's cache directory.
func Build(ctx context.Context, s Source, progress io.Writer) (string, error) {
	dir, err := s.cacheDir()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", s.Name, s.Version, err)
	}
	if isDir(dir) {
		return dir, nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return "", fmt.Errorf("%s %s: make cache directory: %w", s.Name, s.Version, err)
	}
	unlock, err := lock(dir + ".lock")
	if err != nil {
		return "", fmt.Errorf("%s %s: lock cache: %w", s.Name, s.Version, err)
	}
	defer unlock()
	if isDir(dir) { // built by the process that had the lock
		return dir, nil
	}
	if err := s.produce(ctx, dir, progress); err != nil {
		return "", fmt.Errorf("%s %s: %w", s.Name, s.Version, err)
	}
	return dir, nil
}

// produce fetches or builds the programs and renames the result to dir, so that dir is
// either complete or missing.
func (s Source) produce(ctx context.Context, dir string, progress io.Writer) error {
	started := time.Now()
	draft := dir + ".draft" // no other process uses it, because we hold the lock
	defer os.RemoveAll(draft)
	err := errNoPackage
	for _, way := range s.ways() {
		if err := errors.Join(os.RemoveAll(draft), os.Mkdir(draft, 0o755)); err != nil {
			return err
		}
		if !errors.Is(err, errNoPackage) {
			fmt.Fprintf(progress, "%s %s: %v\n", s.Name, s.Version, err)
		}
		if err = way(ctx, draft, progress); err == nil {
			fmt.Fprintf(progress, "%s %s: ready in %s\n", s.Name, s.Version, time.Since(started).Round(time.Second))
			return os.Rename(draft, dir)
		}
	}
	return err
}

var errNoPackage = errors.New("this version only exists as a package of conda-forge; install micromamba")

// ways returns the ways to get the programs on this machine, the fastest first.
func (s Source) ways() []func(context.Context, string, io.Writer) error {
	var ways []func(context.Context, string, io.Writer) error
	if len(s.Conda) > 0 && HasConda() {
		ways = append(ways, s.fetch)
	}
	if s.Dir != "" {
		ways = append(ways, s.compile)
	}
	return ways
}

// compile builds the packages into draft.
func (s Source) compile(ctx context.Context, draft string, progress io.Writer) error {
	fmt.Fprintf(progress, "%s %s: building once; Kubernetes may take half an hour, the others some minutes\n", s.Name, s.Version)
	args := []string{"build", "-mod=readonly", "-buildvcs=false", "-trimpath", "-ldflags", "-s -w " + s.LDFlags, "-o", filepath.Join(draft, s.Program) + s.slash()}
	cmd := exec.CommandContext(ctx, "go", append(args, s.Packages...)...)
	cmd.Dir = s.Dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off", "GOFLAGS=",
		"GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH)
	cmd.WaitDelay = 5 * time.Second
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build in %s: %w (the first build needs the Go module proxy)\n%s", s.Dir, err, tail(out))
	}
	return nil
}

// slash makes go build write into a directory unless there is a name.
func (s Source) slash() string {
	if s.Program == "" {
		return "/"
	}
	return ""
}

// Kubernetes returns the linker flags that set the version, as in an official build.
func Kubernetes(version string) string {
	major, rest, _ := strings.Cut(version, ".")
	minor, _, _ := strings.Cut(rest, ".")
	var flags []string
	for _, pkg := range []string{"k8s.io/component-base/version.", "k8s.io/client-go/pkg/version."} {
		flags = append(flags, "-X "+pkg+"gitVersion=v"+version, "-X "+pkg+"gitMajor="+major,
			"-X "+pkg+"gitMinor="+minor, "-X "+pkg+"gitTreeState=clean")
	}
	return strings.Join(flags, " ")
}

// cacheDir returns the directory of the programs. Its name depends on everything that
// they are built from, except the Go release.
func (s Source) cacheDir() (string, error) {
	base, err := Cache()
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	fmt.Fprintln(sum, runtime.GOOS, runtime.GOARCH, s.LDFlags, s.Packages, s.Program)
	if s.Dir != "" {
		err = filepath.WalkDir(s.Dir, func(file string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			data, err := os.ReadFile(file)
			fmt.Fprintln(sum, strings.TrimPrefix(file, s.Dir), len(data))
			sum.Write(data)
			return err
		})
	}
	if err != nil {
		return "", err
	}
	return filepath.Join(base, s.Name, fmt.Sprintf("%s-%x", s.Version, sum.Sum(nil)[:6])), nil
}

// Cache returns the directory for programs and images that are built once:
// $CERTBOOK_CACHE, or certbook in the user's cache directory.
func Cache() (string, error) {
	if base := os.Getenv("CERTBOOK_CACHE"); base != "" {
		return filepath.Abs(base)
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find cache directory: %w (set CERTBOOK_CACHE)", err)
	}
	return filepath.Join(dir, "certbook"), nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// tail returns the last lines of a program's output.
func tail(out []byte) string {
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}
