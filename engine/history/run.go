package history

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"certbook/engine"
	"certbook/engine/audit"
	"certbook/schema/display"
)

// Run is a run as recorded in its log.
type Run struct {
	ID        string
	Log       string // path
	Origin    engine.Origin
	Started   time.Time
	Finished  time.Time // zero if the run did not finish
	Outcome   engine.Outcome
	Running   bool // a process on this machine is writing the log
	Hosts     []string
	InFlight  map[string]string // by host: the step that was changing it
	Postponed bool              // it has left work to a later run

	changed     map[string]string // by host: the first step that started to change it
	midway      map[string]bool   // hosts where it has stopped or failed before the end
	hasReplaced bool
}

// Run reads the run that Find returns for a name. A log that was tampered with is an error;
// one that ends too early is not, as that is what a crash leaves.
func (d Dir) Run(name string) (*Run, error) {
	file, err := d.Find(name)
	if err != nil {
		return nil, err
	}
	return read(file)
}

// Succeeded reports whether a run succeeded, by its log in this directory. Such a run may
// still have left a lock behind, if its process ended while releasing it.
func (d Dir) Succeeded(run string) bool {
	if !IsID(run) { // the name comes from a host
		return false
	}
	r, err := read(d.Log(run))
	return err == nil && r.succeeded() && !r.Running
}

// Resumable reports whether a run can be resumed, by its log in this directory.
func (d Dir) Resumable(run string) bool {
	if !IsID(run) { // the name comes from a host
		return false
	}
	r, err := read(d.Log(run))
	return err == nil && r.Resumable()
}

func read(file string) (*Run, error) {
	running, err := audit.Running(file) // first: a run that ends meanwhile must not seem to be cut off
	if err != nil {
		return nil, err
	}
	r := &Run{ID: runOf(file), Log: file, Running: running, InFlight: map[string]string{}, changed: map[string]string{}, midway: map[string]bool{}}
	var fold engine.Replay
	err = r.replay(func(e engine.Event) {
		fold.Add(e)
		r.add(e)
	})
	rep := fold.Report()
	if err := cmp.Or(err, CheckLocation(file, rep.Run.ID)); err != nil {
		return nil, err
	}
	r.Started, r.Finished, r.Outcome, r.Hosts, r.Postponed = rep.Run.Started, rep.Ended, rep.Outcome, rep.Order, len(rep.Postponed()) > 0
	for name, h := range rep.Hosts {
		if h.Outcome != engine.OutcomeOK && h.Outcome != engine.OutcomeReverted {
			r.midway[name] = true
		}
	}
	return r, nil
}

// CheckLocation returns an error if a log lies in the directory of another run.
func CheckLocation(log, run string) error {
	full, err := filepath.Abs(log)
	if dir := runOf(full); err == nil && run != "" && dir != run && IsID(dir) {
		return fmt.Errorf("audit log %q: belongs to run %s, but is in the directory of run %s", log, run, dir)
	}
	return err
}

// replay calls add for every event in the log.
func (r *Run) replay(add func(engine.Event)) error {
	add = upgraded(add)
	err := audit.Read(r.Log, func(record audit.Record) error {
		add(record.Event)
		return nil
	})
	if errors.As(err, new(*audit.CutOffError)) {
		return nil
	}
	return err
}

// add notes what a report does not say: how the run was started, and where it was at work.
func (r *Run) add(e engine.Event) {
	switch e.Kind {
	case engine.RunStarted:
		if e.Origin != nil {
			r.Origin = *e.Origin
		}
	case engine.StepIntent:
		if r.changed[e.Host] == "" {
			r.changed[e.Host] = e.Step
		}
		r.InFlight[e.Host] = e.Step
	case engine.StepChanged, engine.StepFailed, engine.StepOK, engine.StepSkipped:
		if e.Void && r.changed[e.Host] == e.Step {
			delete(r.changed, e.Host)
		}
		delete(r.InFlight, e.Host)
	case engine.FileWritten:
		r.hasReplaced = true
	case engine.HostFinished:
		delete(r.InFlight, e.Host)
	case engine.LockTakenOver: // earlier versions say it only here
		r.Origin.BreakLock = r.Origin.BreakLock || strings.HasSuffix(e.Message, "taken over: --break-lock")
	}
}

// State returns the run's outcome, "running", or "cut off" if its process ended early.
func (r *Run) State() string {
	switch {
	case r.Running:
		return "running"
	case r.Finished.IsZero():
		return "cut off"
	}
	return string(r.Outcome)
}

func (r *Run) succeeded() bool { return !r.Finished.IsZero() && r.Outcome == engine.OutcomeOK }

// HasReplaced reports whether the run replaced any file.
func (r *Run) HasReplaced() bool { return r.hasReplaced }

// changedHosts returns the hosts that the run changed, or started to change.
func (r *Run) changedHosts() []string { return slices.Sorted(maps.Keys(r.changed)) }

// checkTrusted returns an error if the run's log does not say how it was started, or if
// another user could have written it.
func (r *Run) checkTrusted() error {
	if r.Origin.Invocation == nil {
		return display.Errorf("run %s: its log does not say how it was started; start a new run instead", r.ID)
	}
	if err := checkLog(r.Log); err != nil {
		return fmt.Errorf("run %s: %w, so they could make you run anything by editing its log", r.ID, err)
	}
	return nil
}

// Runs are the runs in one directory, oldest first.
type Runs []*Run
