//go:build full

package clitest

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// MountTmpfs mounts an empty file system on dir until the test ends. The options are those of
// tmpfs, such as size=2m.
func MountTmpfs(t *testing.T, dir, options string) (remount func(flags uintptr)) {
	t.Helper()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, options); err != nil {
		hosttest.Lacks(t, fmt.Sprintf("this test needs to mount a file system: %v", err))
	}
	t.Cleanup(func() {
		require.NoError(t, retryWhileBusy(func() error { return syscall.Unmount(dir, 0) }))
	})
	return func(flags uintptr) {
		require.NoError(t, retryWhileBusy(func() error {
			return syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT|flags, options)
		}))
	}
}

// retryWhileBusy repeats a change of a mount until no file in the mount is open any more.
//
// When a parallel test starts a program, the new process holds a copy of all our open files until
// it executes that program. A file can therefore be open for a moment after we have closed it.
// A process that a run has left behind keeps the mount busy for longer, and fails the test.
func retryWhileBusy(change func() error) error {
	deadline := time.Now().Add(30 * time.Second)
	for {
		err := change()
		if !errors.Is(err, syscall.EBUSY) || time.Now().After(deadline) {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
}
