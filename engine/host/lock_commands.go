package host

import (
	"context"
	"fmt"
	"os"
	"path"

	"certbook/engine"
)

// No command may outlive the lock of its run. The wrapper ends a command when its connection closes, but a host does
// not always hear of that. So each session of a lock has a list of its commands, in a file beside the lock:
//
//	lock PID/START        names the process that holds the lock, with the time at which it has started.
//	start MARK PID/START  names a command by its marker (ending.go), and its wrapper.
//	exit MARK             says that the command has exited. What it has left in the background stays.
//
// lock.sh ends the unfinished commands when the heartbeats stop, and before it lets anybody have the lock. It then
// removes the list, and the wrapper starts no command whose list is gone.

// commandListPrefix returns how the paths of a run's lists begin.
func (h *Host) commandListPrefix(run string) string {
	return h.Path(path.Join(engine.LockDir, "commands-"+hashOf([]byte(run))[:16]+"-"))
}

// heldLock returns the session that holds the host's lock, or nil.
func (h *Host) heldLock() *lockSession {
	s := h.lastLock.Load()
	if s == nil {
		return nil
	}
	select {
	case <-s.stopped:
		return nil
	default:
		return s
	}
}

// commandList returns the path of the list for a command that starts now, or "" if the host is not locked.
func (h *Host) commandList() string {
	if s := h.heldLock(); s != nil {
		return s.commandList
	}
	return ""
}

// listLocalCommand lists a command that has no wrapper to do so. The caller calls exited when it has ended.
func (h *Host) listLocalCommand(mark string) (exited func()) {
	list, err := os.OpenFile(h.commandList(), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil { // The host is not locked.
		return func() {}
	}
	fmt.Fprintln(list, "start", mark, "none")
	return func() {
		fmt.Fprintln(list, "exit", mark)
		list.Close()
	}
}

// checkKilled returns an error if a command was killed, and the lock is gone too, as when the host shuts down. The exit
// status then says nothing about the command. s is nil if the host was not locked.
func (s *lockSession) checkKilled(ctx context.Context, code int) error {
	const firstSignal = 129
	if s == nil || code < firstSignal {
		return nil
	}
	done, err := s.acquire(ctx)
	if err != nil {
		return err
	}
	defer done()
	if err := s.request("beat", "alive"); err != nil {
		return fmt.Errorf("it was ended together with the lock of its run: %w", err)
	}
	return nil
}

// EndLockSession ends the session that still holds the lock for a run whose connection is gone. The lock is then
// abandoned, as it would be after a minute without heartbeats. The lock of any other run stays.
func (h *Host) EndLockSession(ctx context.Context, run string) error {
	_, err := h.script(ctx, endLockScript, input{}, h.commandListPrefix(run))
	return err
}
