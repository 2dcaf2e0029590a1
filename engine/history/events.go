package history

import (
	"path/filepath"
	"slices"

	"certbook/engine"
)

// Events passes the events of a run to add, after those of the runs that it resumed. It reads no
// other logs.
func (d Dir) Events(run string, add func(engine.Event)) error {
	var chain Runs
	for run != "" && !chain.has(run) {
		if !IsID(run) { // the name may come from a log
			return &NotFoundError{run, d}
		}
		r, err := read(d.Log(run))
		if err != nil {
			return err
		}
		chain, run = append(chain, r), r.Origin.Resumes
	}
	for _, r := range slices.Backward(chain) {
		if err := r.events(add); err != nil {
			return err
		}
	}
	return nil
}

// Activity returns what a run has done, together with the runs that it resumed.
func (d Dir) Activity(run string) (engine.Activity, error) {
	var replay engine.Replay
	err := d.Events(run, replay.Add)
	return replay.Activity(), err
}

// DirOf returns the run directory that has a log.
func DirOf(log string) Dir { return Dir(filepath.Join(log, "..", "..")) }
