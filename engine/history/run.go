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
	Waits     bool              // see [engine.Report.IsWaiting]

	changed     map[string]string // by host: the first step that started to change it
	midway      map[string]bool   // hosts where it has stopped or failed before the end
	hostsLeft   []string          // those on which it has not succeeded
	ownSteps    []string          // It has run these steps of the site, each as HOST/STEP.
	leftSteps   []string          // It has not undone these of them, on hosts that it has not finished.
	hasReplaced bool
	isHeldBack  bool    // see [engine.Report.Holds]
	joined      Cluster // see [Runs.Join]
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

// read returns the run that a log describes, with the whole values of --set.
func read(file string) (*Run, error) {
	r, err := readLogged(file)
	if err != nil {
		return nil, err
	}
	r.restoreVariables()
	return r, nil
}

// readLogged returns only what a log itself says about its run.
func readLogged(file string) (*Run, error) {
	// This comes first, so that a run that ends while its log is read does not seem to be cut off.
	running, err := audit.Running(file)
	if err != nil {
		return nil, err
	}
	r := &Run{ID: runOf(file), Log: file, Running: running}
	var replay engine.Replay
	if err := r.events(replay.Add); err != nil {
		return nil, err
	}
	report := replay.Report()
	if err := CheckLocation(file, report.Run.ID); err != nil {
		return nil, err
	}
	r.addReport(report)
	activity := replay.Activity()
	r.addActivity(activity)
	r.addBasedOn()
	r.addOwnSteps(report, activity)
	return r, nil
}

// addOwnSteps finds the steps that the site has added to a playbook, and the commands and requests of any playbook.
func (r *Run) addOwnSteps(report *engine.Report, activity engine.Activity) {
	for _, host := range report.Order {
		for _, step := range report.Steps[host] {
			isOwn := step.FromOverlay || step.Action == "run-command" || step.Action == "http-request"
			if !isOwn || step.Status == engine.StatusSkipped {
				continue
			}
			r.ownSteps = append(r.ownSteps, host+"/"+step.ID)
			remains := func(change engine.StepChange) bool { return change.Step == step.ID && !change.Reverted }
			if r.midway[host] && step.Status == engine.StatusChanged && slices.ContainsFunc(activity.Hosts[host].Changes, remains) {
				r.leftSteps = append(r.leftSteps, host+"/"+step.ID)
			}
		}
	}
}

func (r *Run) addReport(report *engine.Report) {
	r.Started = report.Run.Started
	r.Finished = report.Ended
	r.Outcome = report.Outcome
	r.Hosts = report.Order
	r.Postponed = len(report.Postponed()) > 0
	r.Waits, r.isHeldBack = report.IsWaiting(), len(report.Holds()) > 0
	r.midway = map[string]bool{}
	hasSucceeded := func(host string) bool { return report.Hosts[host].Outcome == engine.OutcomeOK }
	r.hostsLeft = slices.DeleteFunc(slices.Clone(report.Order), hasSucceeded)
	for name, h := range report.Hosts {
		if h.Outcome != engine.OutcomeOK && h.Outcome != engine.OutcomeReverted {
			r.midway[name] = true
		}
	}
}

func (r *Run) addActivity(activity engine.Activity) {
	r.Origin = activity.Origin
	r.InFlight = map[string]string{}
	r.changed = map[string]string{}
	for name, h := range activity.Hosts {
		if h.Changing != "" {
			r.InFlight[name] = h.Changing
		}
		if len(h.Changes) > 0 {
			r.changed[name] = h.Changes[0].Step
		}
		r.hasReplaced = r.hasReplaced || h.WroteFiles
	}
}

// CheckLocation returns an error if a log lies in the directory of another run.
func CheckLocation(log, run string) error {
	full, err := filepath.Abs(log)
	if dir := runOf(full); err == nil && run != "" && dir != run && IsID(dir) {
		return fmt.Errorf("audit log %q: belongs to run %s, but is in the directory of run %s", log, run, dir)
	}
	return err
}

// events calls add for every event in the run's log. A log that ends too early is no error.
func (r *Run) events(add func(engine.Event)) error {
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

// Ended returns the run's state, the steps that were interrupted, and which run it resumed or
// rolled back.
func (r *Run) Ended() string {
	text := r.State()
	if r.Postponed {
		text += ", postponed"
	}
	if r.Waits && r.Outcome != engine.OutcomeUnchanged {
		text += ", stopped at a gate"
	}
	if r.Finished.IsZero() {
		for _, host := range slices.Sorted(maps.Keys(r.InFlight)) {
			text += fmt.Sprintf(", %s in %s", host, r.InFlight[host])
		}
	}
	if r.Origin.Resumes != "" {
		text += ", resumed " + r.Origin.Resumes
	}
	if r.Origin.Undoes != "" {
		text += ", rolled back " + r.Origin.Undoes
	}
	return text
}

func (r *Run) succeeded() bool { return !r.Finished.IsZero() && r.Outcome == engine.OutcomeOK }

// HasReplaced reports whether the run replaced any file.
func (r *Run) HasReplaced() bool { return r.hasReplaced }

// HasChanged reports whether the run changed any host, or started to.
func (r *Run) HasChanged() bool { return len(r.changed) > 0 }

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
