//go:build full

package cas_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// disk is a directory on a file system of its own. Its image only has what the kernel has written out, so a copy of the
// image is what a power cut would leave.
type disk struct{ dir, image string }

// With these options, ext4 writes nothing early of its own accord.
const diskOptions = "loop,commit=3600,noauto_da_alloc,noinit_itable"

// newDisk moves a directory onto a disk, until the test ends.
func newDisk(t *testing.T, dir string) *disk {
	t.Helper()
	requireOwnMounts(t)
	hosttest.Needs(t, "mkfs.ext4")
	d := &disk{dir: dir, image: filepath.Join(t.TempDir(), "image")}
	require.NoError(t, os.MkdirAll(dir, 0o700))
	succeed(t, "mkfs.ext4", "-q", "-d", dir, d.image, "200M")
	info, err := os.Stat(dir)
	require.NoError(t, err)

	prepared := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "mount", "-o", diskOptions, d.image, prepared).CombinedOutput(); err != nil {
		hosttest.Lacks(t, fmt.Sprintf("this test needs a loop device: %s", out))
	}
	require.NoError(t, syscall.Mount(prepared, dir, "", syscall.MS_MOVE, ""))
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	require.NoError(t, os.Remove(filepath.Join(dir, "lost+found")))
	require.NoError(t, os.Chmod(dir, info.Mode()))
	succeed(t, "sync", "-f", dir)
	return d
}

// requireOwnMounts ends a test unless its mounts are hidden from the process that has started it.
func requireOwnMounts(t *testing.T) {
	t.Helper()
	hosttest.Needs(t, "root")
	own, err := os.Readlink("/proc/self/ns/mnt")
	require.NoError(t, err)
	outer, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/mnt", os.Getppid()))
	require.NoError(t, err)
	require.NotEqual(t, outer, own, "the test is in no mount namespace of its own, so it mounts nothing")
}

// losePower brings the disk back without its unwritten data. A control file proves that this has worked.
func (d *disk) losePower(t *testing.T) {
	t.Helper()
	control := filepath.Join(d.dir, ".control")
	require.NoError(t, os.WriteFile(control, []byte("unwritten"), 0o600))
	survivor, prepared := filepath.Join(t.TempDir(), "image"), t.TempDir()
	succeed(t, "cp", "--sparse=always", d.image, survivor)
	succeed(t, "mount", "-o", diskOptions, survivor, prepared)
	require.NoError(t, syscall.Unmount(d.dir, syscall.MNT_DETACH))
	require.NoError(t, syscall.Mount(prepared, d.dir, "", syscall.MS_MOVE, ""))
	require.NoError(t, os.Remove(d.image))
	d.image = survivor
	require.NoFileExists(t, control, "the cut has lost nothing")
}

// entries describes all that is on the disk, by path.
func (d *disk) entries(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	require.NoError(t, filepath.WalkDir(d.dir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := os.Lstat(name)
		if err != nil {
			return err
		}
		var content []byte
		if info.Mode().IsRegular() {
			content, err = os.ReadFile(name) // #nosec G122 -- Only this test can reach the disk.
		}
		found[name] = fmt.Sprintf("%s, %d bytes, %.4x", info.Mode(), len(content), sha256.Sum256(content))
		return err
	}))
	return found
}

func succeed(t *testing.T, program string, args ...string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	require.NoError(t, err, "%s: %s", program, out)
}
