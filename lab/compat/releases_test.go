//go:build compat

package compat

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"certbook/engine/release"
	"certbook/lab/binaries"

	"github.com/stretchr/testify/require"
)

// checkout is the root of today's source.
const checkout = "../.."

// scratch is a directory for what all tests share.
var scratch string

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "compat-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(scratch)
	m.Run()
}

// version is a certbook and its source.
type version struct{ name, source, program string }

// tool runs a program in a directory, and returns its output.
func tool(dir string, argv ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", strings.Join(argv, " "), err, out, &stderr)
	}
	return string(out), nil
}

// build builds the program, which records this text as its version.
func (v version) build(recorded string) error {
	_, err := tool(v.source, "go", "build", "-buildvcs=false", "-ldflags=-s -w -X main.buildVersion="+recorded, "-o", v.program, "./cmd/certbook")
	return err
}

var buildToday = sync.OnceValues(func() (version, error) {
	v := version{"today", checkout, filepath.Join(scratch, "certbook")}
	return v, v.build(v.name)
})

func today(t *testing.T) version {
	t.Helper()
	v, err := buildToday()
	require.NoError(t, err)
	return v
}

var filling sync.Mutex

// cached returns a directory outside the checkout, which fill has filled now or in an earlier run.
func cached(t *testing.T, name string, fill func(dir string) error) string {
	t.Helper()
	filling.Lock()
	defer filling.Unlock()
	base, err := binaries.Cache()
	require.NoError(t, err)
	dir := filepath.Join(base, "compat", runtime.Version(), name)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	require.NoError(t, os.MkdirAll(filepath.Dir(dir), 0o755))
	draft, err := os.MkdirTemp(filepath.Dir(dir), "draft-")
	require.NoError(t, err)
	defer os.RemoveAll(draft)
	require.NoError(t, fill(draft))
	if err := os.Rename(draft, dir); err != nil {
		require.DirExists(t, dir, "%v", err) // another process was faster
	}
	return dir
}

// released returns the release with a number, which is built from the history when it is first needed.
func released(t *testing.T, name string) version {
	t.Helper()
	commit := release.Earlier[position(t, name)].Commit
	in := func(dir string) version {
		return version{name, filepath.Join(dir, "source"), filepath.Join(dir, "certbook")}
	}
	return in(cached(t, commit, func(dir string) error {
		archive := filepath.Join(scratch, name+".tar")
		if _, err := tool(checkout, "git", "archive", "--prefix=source/", "-o", archive, commit); err != nil {
			return fmt.Errorf("%w\nreleases are built from the history; in a shallow clone, run: git fetch --unshallow", err)
		}
		if _, err := tool(dir, "tar", "-xf", archive); err != nil {
			return err
		}
		return in(dir).build(commit)
	}))
}

// position returns the index of a release among the earlier ones.
func position(t *testing.T, number string) int {
	t.Helper()
	i := slices.IndexFunc(release.Earlier, func(r release.Release) bool { return r.Number == number })
	require.GreaterOrEqual(t, i, 0, "%s is no release", number)
	return i
}

var (
	everyRelease = flag.Bool("every-release", false, "also try the releases between the oldest and the newest")
	onlyRelease  = flag.String("release", "", "try only the release with this number")
)

// isTried leaves out the releases between the oldest and the newest unless they are asked for, so that a new release
// does not make the tests take longer. With -short, it also leaves out the oldest.
func isTried(t *testing.T, r release.Release) bool {
	switch {
	case *onlyRelease != "":
		return r == release.Earlier[position(t, *onlyRelease)]
	case *everyRelease:
		return true
	case testing.Short():
		return r == newest()
	}
	return r == release.Earlier[0] || r == newest()
}

// triedSince returns the releases to try, from the first one that has a feature.
func triedSince(t *testing.T, first string) []release.Release {
	var tried []release.Release
	for _, r := range release.Earlier[position(t, first):] {
		if isTried(t, r) {
			tried = append(tried, r)
		}
	}
	return tried
}

// newest returns the release whose manual is promised.
func newest() release.Release { return release.Earlier[len(release.Earlier)-1] }

// withNewestRelease runs a test of what only the newest release promises, such as flags, JSON and documents.
func withNewestRelease(t *testing.T, test func(*upgrade)) { eachReleaseSince(t, newest().Number, test) }

// eachRelease runs a test of stored data for each release that is tried.
func eachRelease(t *testing.T, test func(*upgrade)) {
	eachReleaseSince(t, release.Earlier[0].Number, test)
}

// eachReleaseSince is like eachRelease for a feature that the releases before the first one lack.
func eachReleaseSince(t *testing.T, first string, test func(*upgrade)) {
	t.Parallel()
	for _, r := range triedSince(t, first) {
		t.Run(r.Number, func(t *testing.T) {
			t.Parallel()
			test(newUpgrade(t, r.Number))
		})
	}
}
