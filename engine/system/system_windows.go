package system

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/windows"
)

// Replace writes a file, or replaces it as a whole. Windows has no modes.
func Replace(name string, data []byte, _ fs.FileMode) (err error) {
	f, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+"*")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

// SyncDir does nothing: Windows has no such call, and NTFS keeps a journal of directories.
func SyncDir(string) error { return nil }

// Owner returns false: files have access control lists instead.
func Owner(fs.FileInfo) (user, group int, ok bool) { return 0, 0, false }

// beyond is the byte that stands for the whole file. No file is as large, because Windows lets no
// other process read what is locked.
var beyond = windows.Overlapped{OffsetHigh: 1 << 30}

// Lock locks a file until Unlock, or until it is closed, and waits for other processes that have
// locked it.
func Lock(f *os.File) error { return lock(f, windows.LOCKFILE_EXCLUSIVE_LOCK) }

// TryLock is like Lock, but returns false instead of waiting.
func TryLock(f *os.File) (bool, error) {
	err := lock(f, windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return false, nil
	}
	return err == nil, err
}

// Locked reports whether a process has locked a file.
func Locked(f *os.File) (bool, error) {
	err := lock(f, windows.LOCKFILE_FAIL_IMMEDIATELY)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return false, Unlock(f)
}

func lock(f *os.File, flags uint32) error {
	at := beyond
	return windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, &at)
}

// Unlock releases a lock.
func Unlock(f *os.File) error {
	at := beyond
	return windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, &at)
}

// OwnGroup makes a program start with a process group of its own, which Ctrl-C does not reach.
func OwnGroup(bool) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
}

// SignalGroup ends a program, as Windows has no signals. What it has started continues.
func SignalGroup(p *os.Process, _ syscall.Signal) error { return p.Kill() }
