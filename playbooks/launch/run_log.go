package launch

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"certbook/engine"
	"certbook/engine/audit"
)

// runLog is the audit log of a run. If the run is about to make room on the full disk of its own run directory, the
// events wait in memory until its end.
type runLog struct {
	create  func() (*audit.Log, error)
	file    *audit.Log     // It is nil while the events wait.
	waiting []engine.Event // They are in the order in which they have happened.
	err     error          // After its first failure, a log returns that error for every event.
}

// open creates the file, unless that has to wait for room.
func (l *runLog) open(waitsForRoom bool) error {
	if !waitsForRoom {
		l.file, l.err = l.create()
	}
	return l.err
}

func (l *runLog) write(e engine.Event) error {
	if l.file == nil {
		l.waiting = append(l.waiting, e)
		return nil
	}
	l.err = l.file.Write(e)
	return l.err
}

// close writes the events that have waited, and tells the result of the run whether the log is complete.
func (l *runLog) close(r *Result) {
	if l.file == nil && l.open(false) != nil {
		r.LogErr = l.err
		return
	}
	for _, e := range l.waiting {
		l.err = l.file.Write(e)
	}
	r.LogErr = cmp.Or(l.err, l.file.Close())
	r.checkpoint, r.signature = l.file.LastCheckpoint()
}

// isFull reports whether the disk of a run directory has no room for a small log.
func isFull(runDir string) bool {
	const smallLog = 64 << 10
	trial, err := os.CreateTemp(runDir, ".certbook-try")
	if parent := filepath.Dir(runDir); errors.Is(err, os.ErrNotExist) && parent != runDir {
		return isFull(parent) // A node that was renewed from a controller has no run directory yet.
	}
	if err == nil {
		_, err = trial.Write(make([]byte, smallLog))
		err = errors.Join(err, trial.Close(), os.Remove(trial.Name()))
	}
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
