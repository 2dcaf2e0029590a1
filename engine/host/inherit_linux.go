package host

import (
	"errors"
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// withOwnKeys starts a program with its own, empty session keyring. A process keeps its
// keyring when it changes its user, and with it the keys of whoever has logged in, such
// as Kerberos tickets. For machines behind SSH, user.sh does the same if it can.
func withOwnKeys(start func() error) error {
	started := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // The keyring belongs to the thread, which ends with this function.
		_, err := unix.KeyctlInt(unix.KEYCTL_JOIN_SESSION_KEYRING, 0, 0, 0, 0)
		hasNoKeyrings := errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) // Containers often have no access to them.
		if err == nil || hasNoKeyrings {
			err = start()
		}
		started <- err
	}()
	return <-started
}

// closeInheritedFiles prevents programs from inheriting the files with which this
// process was started. Go does the same for files that it opens.
func closeInheritedFiles() {
	open, _ := os.ReadDir("/proc/self/fd")
	for _, f := range open {
		if fd, err := strconv.Atoi(f.Name()); err == nil && fd > 2 {
			unix.CloseOnExec(fd)
		}
	}
}
