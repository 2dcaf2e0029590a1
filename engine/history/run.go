package history

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"certbook/engine"
	"certbook/engine/audit"
	"certbook/schema/display"
)

// Run is a run as recorded in its log.
type Run struct {
	ID       string
	Log      string // path
	Origin   engine.Origin
	Started  time.Time
	Finished time.Time // zero if the run did not finish
	Outcome  engine.Outcome
	Running  bool // a process on this machine is writing the log
	Hosts    []string
	InFlight map[string]string // by host: the step that was changing it

	past     engine.Past
	changed  map[string]string            // by host: the first step that started to change it
	replaced map[string]map[string]string // by host and file: its SHA-256 before the run
	steps    map[string]change            // by HOST/STEP, if it changed something and was not reverted
}

// change is a step that has changed something, by its event.
type change struct{ action, on string }

// Run reads the run that Find returns for a name. A log that was tampered with is an error;
// one that ends too early is not, as that is what a crash leaves.
func (d Dir) Run(name string) (*Run, error) {
	file, err := d.Find(name)
	if err != nil {
		return nil, err
	}
	return read(file)
}

// Runs reads all runs, oldest first. The errors are those of logs that cannot be read, or of
// the directory.
func (d Dir) Runs() (Runs, []error) {
	var list Runs
	var errs []error
	if err := d.readable(); err != nil {
		errs = append(errs, err)
	}
	for _, file := range d.Logs() {
		r, err := read(file)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		list = append(list, r)
	}
	return list, errs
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
	r := &Run{
		ID: runOf(file), Log: file, InFlight: map[string]string{},
		changed: map[string]string{}, replaced: map[string]map[string]string{}, steps: map[string]change{},
	}
	run := ""
	err := r.replay(func(e engine.Event) {
		run = e.Run
		r.add(e)
	})
	if err == nil {
		err = CheckLocation(file, run)
	}
	if err != nil {
		return nil, err
	}
	if r.Running, err = audit.Running(file); err != nil {
		return nil, err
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

func (r *Run) add(e engine.Event) {
	r.past.Add(e)
	switch e.Kind {
	case engine.RunStarted:
		r.Started, r.Hosts = e.Time, e.Hosts
		if e.Origin != nil {
			r.Origin = *e.Origin
		}
	case engine.StepIntent:
		if r.changed[e.Host] == "" {
			r.changed[e.Host] = e.Step
		}
		r.InFlight[e.Host] = e.Step
		r.steps[e.Host+"/"+e.Step] = change{e.Action, e.On}
	case engine.StepReverted:
		delete(r.steps, e.Host+"/"+e.Step)
	case engine.StepChanged, engine.StepFailed, engine.StepOK, engine.StepSkipped:
		if e.Void {
			delete(r.steps, e.Host+"/"+e.Step)
			if r.changed[e.Host] == e.Step {
				delete(r.changed, e.Host)
			}
		}
		delete(r.InFlight, e.Host)
	case engine.FileWritten:
		if r.replaced[e.Host] == nil {
			r.replaced[e.Host] = map[string]string{}
		}
		if _, known := r.replaced[e.Host][e.Path]; !known && e.Before != "" {
			r.replaced[e.Host][e.Path] = e.Before
		}
	case engine.HostFinished:
		delete(r.InFlight, e.Host)
	case engine.RunFinished:
		r.Finished, r.Outcome = e.Time, e.Outcome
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
func (r *Run) HasReplaced() bool { return len(r.replaced) > 0 }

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

// descendants returns a run and all that refer to it, directly or through other runs.
// parents returns the runs that one refers to.
func (all Runs) descendants(run string, parents func(*Run) []string) map[string]bool {
	found := map[string]bool{run: true}
	for grown := true; grown; {
		grown = false
		for _, r := range all {
			if !found[r.ID] && slices.ContainsFunc(parents(r), func(name string) bool { return found[name] }) {
				found[r.ID], grown = true, true
			}
		}
	}
	return found
}
