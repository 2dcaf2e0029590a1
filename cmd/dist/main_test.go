//go:build dist

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"certbook/engine/release"

	"github.com/stretchr/testify/require"
)

func command(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", cmd, out)
	return string(out)
}

const builder = `The "platform" team <ops@example.org>`

// source is the root of the repository. Some tests change the working directory.
var source, _ = filepath.Abs("../..")

// clone returns a new checkout of the last commit.
func clone(t *testing.T) string {
	t.Helper()
	checkout := filepath.Join(t.TempDir(), "certbook")
	command(t, "", "git", "clone", "-q", "file://"+source, checkout)
	return checkout
}

// requireDemo removes the checkout, and runs the demo of a program that was installed from it.
func requireDemo(t *testing.T, checkout, program string) {
	t.Helper()
	require.NoError(t, os.RemoveAll(checkout))
	require.Contains(t, command(t, t.TempDir(), program, "demo"), "\nDone: ")
}

func TestInstallFromClone(t *testing.T) {
	checkout, home, stage := clone(t), filepath.Join(t.TempDir(), "my programs"), t.TempDir()
	command(t, checkout, "make", "install", "PREFIX="+home)
	command(t, checkout, "make", "install", "DESTDIR="+stage)
	require.FileExists(t, filepath.Join(stage, "usr/local/bin/certbook"))
	requireDemo(t, checkout, filepath.Join(home, "bin/certbook"))
}

// versionAndCommit returns what both programs print about the last commit.
func versionAndCommit(t *testing.T) string {
	t.Helper()
	return " " + release.Number + " (commit " + command(t, source, "git", "rev-parse", "HEAD")[:7]
}

// TestVersionOfBuilds builds where the go command records no commit.
func TestVersionOfBuilds(t *testing.T) {
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -buildvcs=false")
	// The archive is unpacked inside another repository, whose commit is not that of the source.
	other := t.TempDir()
	command(t, other, "git", "init", "-q")
	command(t, other, "git", "-c", "user.name=ops", "-c", "user.email=ops@example.org", "commit", "-q", "--allow-empty", "-m", "Begin")
	command(t, source, "git", "archive", "--prefix=certbook/", "-o", filepath.Join(other, "source.tar"), "HEAD")
	command(t, other, "tar", "-xf", "source.tar")

	for _, dir := range []string{clone(t), filepath.Join(other, "certbook")} {
		command(t, dir, "make", "build", "build-fleet")
		require.Contains(t, command(t, dir, "bin/certbook", "version"), "certbook"+versionAndCommit(t)+", ")
		require.Equal(t, "certbook-fleet"+versionAndCommit(t)+")\n", command(t, dir, "bin/certbook-fleet", "version"))
	}
}

// TestInstallFromPackage builds only the packages for this machine. It needs root and dpkg.
func TestInstallFromPackage(t *testing.T) {
	checkout, files := clone(t), filepath.Join(t.TempDir(), "dist")
	t.Chdir(checkout)
	t.Setenv("DEBEMAIL", builder)
	t.Setenv("SOURCE_DATE_EPOCH", "") // build sets it
	require.NoError(t, build(files, []string{"linux/" + runtime.GOARCH}))
	t.Chdir(files)
	pkg := "certbook-" + runtime.GOARCH + ".deb"
	require.Equal(t, builder+"\n", command(t, "", "dpkg-deb", "--field", pkg, "Maintainer"))
	requireDemo(t, checkout, filepath.Join(installDeb(t, pkg), "usr/bin/certbook"))
}

// installDeb installs a package in an empty root directory, and returns that.
func installDeb(t *testing.T, pkg string) string {
	t.Helper()
	root := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(root, "var/lib/dpkg/info"), 0o755))
	require.NoError(t, os.MkdirAll(filepath.Join(root, "var/lib/dpkg/updates"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(root, "var/lib/dpkg/status"), nil, 0o644))
	command(t, "", "dpkg", "--root="+root, "--log=/dev/null", "-i", pkg)
	return root
}

// TestRelease builds a release twice, in two directories, and installs its packages in empty
// root directories. It needs root, dpkg and rpm.
func TestRelease(t *testing.T) {
	require.Zero(t, os.Geteuid(), "this test needs root")
	t.Setenv("DEBEMAIL", builder)
	var sums []string
	var files string
	for range 2 {
		checkout := clone(t)
		files = filepath.Join(checkout, "dist")
		command(t, checkout, "go", "run", "./cmd/dist", "dist")
		command(t, files, "sha256sum", "--quiet", "-c", "SHA256SUMS")
		sum, err := os.ReadFile(filepath.Join(files, "SHA256SUMS"))
		require.NoError(t, err)
		sums = append(sums, string(sum))
	}
	require.Equal(t, sums[0], sums[1], "two builds of one commit differ")

	t.Run("deb", func(t *testing.T) {
		root := installDeb(t, filepath.Join(files, "certbook-"+runtime.GOARCH+".deb"))
		installed(t, root)
		command(t, "", "dpkg", "--root="+root, "--log=/dev/null", "--purge", "certbook")
		require.NoFileExists(t, filepath.Join(root, "usr/bin/certbook"))
	})
	t.Run("rpm", func(t *testing.T) {
		root, pkg := t.TempDir(), filepath.Join(files, "certbook-"+runtime.GOARCH+".rpm")
		command(t, "", "rpm", "--root="+root, "-i", pkg)
		installed(t, root)
		command(t, "", "rpm", "--root="+root, "-e", "certbook")
		require.NoFileExists(t, filepath.Join(root, "usr/bin/certbook"))
	})
}

// installed checks that the program runs in a root directory with nothing else, and that
// nothing was started or enabled.
func installed(t *testing.T, root string) {
	t.Helper()
	require.Contains(t, command(t, "", "chroot", root, "/usr/bin/certbook", "version"), versionAndCommit(t))
	for _, file := range []string{"usr/share/man/man1/certbook-run.1", "usr/share/bash-completion/completions/certbook", "usr/lib/systemd/system/certbook.timer"} {
		text, err := os.ReadFile(filepath.Join(root, file))
		require.NoError(t, err)
		require.NotContains(t, strings.ToLower(string(text)), "/tmp/")
	}
	require.NoDirExists(t, filepath.Join(root, "etc/systemd"))
}
