// Package history reads the logs of past runs to find out how each one ended, and how to
// resume it ([Dir.Resume]) or undo it ([Dir.Rollback]). It only reads and decides: what it
// returns is run like any other playbook.
//
// A log that cannot be read, or that was modified, does not affect other runs: it neither
// hides them nor allows anyone to take over their locks.
package history

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"certbook/engine"
	"certbook/engine/audit"
	"certbook/schema/display"
)

// Dir is a controller's run directory. It has one directory per run, named after the run's
// ID, with the run's log. Logs of plans are in its subdirectory "plans".
type Dir string

const logName = "audit.jsonl"

var runID = regexp.MustCompile(`^[0-9]{8}T[0-9]{6}Z-[0-9a-f]+$`)

// NewID returns an ID for a run that starts now. IDs sort by time and are safe as file
// names: the time to the second, five hex digits for the microsecond, and a random one.
func NewID(now time.Time) string {
	var random [1]byte
	_, _ = rand.Read(random[:]) // never fails, see crypto/rand
	return now.Format("20060102T150405Z") + fmt.Sprintf("-%05x%x", now.Nanosecond()/1000, random[0]&0xf)
}

// IsID reports whether text has the form of a run's ID.
func IsID(text string) bool { return runID.MatchString(text) }

// Log returns the path of a run's log.
func (d Dir) Log(run string) string { return filepath.Join(string(d), run, logName) }

// Logs returns the paths of all runs' logs, oldest first.
func (d Dir) Logs() (logs []string) {
	entries, _ := os.ReadDir(filepath.Clean(string(d))) // see readable
	for _, e := range entries {
		if _, err := os.Lstat(d.Log(e.Name())); err == nil && IsID(e.Name()) {
			logs = append(logs, d.Log(e.Name()))
		}
	}
	return logs
}

// readable returns an error if there is a directory that cannot be listed, which must not look
// like one without runs.
func (d Dir) readable() error {
	if _, err := os.ReadDir(string(d)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot list the runs: %w", err)
	}
	return nil
}

// runOf returns the run ID that a log has by its location: the name of its directory.
func runOf(log string) string { return filepath.Base(filepath.Dir(log)) }

// Find returns the path of a log, given that path, its directory, or the ID of a run or
// plan; "" means the newest run. If there is none, the error is a *NotFoundError.
func (d Dir) Find(name string) (string, error) {
	if name == "" {
		if logs := d.Logs(); len(logs) > 0 {
			return logs[len(logs)-1], nil
		}
		return "", cmp.Or[error](d.readable(), &NotFoundError{Dir: d})
	}
	for _, file := range []string{name, filepath.Join(name, logName), d.Log(name), d.plans().Log(name)} {
		if info, err := os.Stat(file); err == nil && !info.IsDir() {
			return file, nil
		}
	}
	return "", cmp.Or[error](d.readable(), &NotFoundError{name, d})
}

// NotFoundError means that a directory has no such run, or no runs at all.
type NotFoundError struct {
	Name string // "" if any run was wanted
	Dir  Dir
}

func (e *NotFoundError) Error() string {
	if e.Name == "" {
		return display.Message("no runs in %s; give the path of a log, or use --run-dir", string(e.Dir))
	}
	return display.Message("no log file %q and no such run in %s; list runs with 'certbook runs'", e.Name, string(e.Dir))
}

// Create creates the log of a new run. If other users could write to it, the error is an
// *UntrustedError: such a run could be neither resumed nor rolled back.
func (d Dir) Create(run string) (*audit.Log, error) {
	file := d.Log(run)
	log, err := audit.Create(file)
	if err != nil {
		return nil, err
	}
	if err := checkLog(file); err != nil {
		return nil, errors.Join(err, log.Close(), os.Remove(file), os.Remove(filepath.Dir(file)))
	}
	return log, nil
}

// Previous describes the run before the given one, or returns nil if it is the first. Empty
// logs are skipped, and so are directories whose names sort after this run.
func (d Dir) Previous(run string) *engine.PreviousRun {
	for _, file := range slices.Backward(d.Logs()) {
		if runOf(file) >= run {
			continue
		}
		if p := audit.Previous(file); p != nil {
			return p
		}
	}
	return nil
}

// plans returns the directory with the logs of plans.
func (d Dir) plans() Dir { return Dir(filepath.Join(string(d), "plans")) }

// CreatePlan creates the log of a plan and removes all but the newest ones.
func (d Dir) CreatePlan(id string) (*audit.Log, error) {
	const most = 100
	log, err := audit.Create(d.plans().Log(id))
	if err != nil {
		return nil, err
	}
	list, _ := os.ReadDir(string(d.plans())) // sorted by name, and so by time; on error the next plan retries
	list = slices.DeleteFunc(list, func(e os.DirEntry) bool { return !IsID(e.Name()) })
	for _, old := range list[:max(0, len(list)-most)] {
		_ = os.RemoveAll(filepath.Join(string(d.plans()), old.Name())) // the next plan retries
	}
	return log, nil
}
