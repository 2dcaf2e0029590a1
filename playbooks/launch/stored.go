package launch

import (
	"fmt"
	"os"

	"certbook/actions"
	"certbook/engine"
	"certbook/engine/history"
)

// fold reads the logs of a run and of those that it resumed; "" has none.
func (c *Cluster) fold(run string) (*engine.Replay, error) {
	replay := &engine.Replay{Registry: actions.Registry(actions.Context{})}
	return replay, c.runs().Events(run, replay.Add)
}

// stored returns the result of the run with this ID from its log, or nil if there is no such run.
func (j *Job) stored(id string) (*Result, error) {
	runs := j.cluster.runs()
	if _, err := os.Lstat(runs.Log(id)); err != nil || !history.IsID(id) {
		return nil, nil
	}
	run, err := runs.Run(runs.Log(id))
	if err != nil {
		return nil, err
	}
	if was, is := run.Origin.Invocation, j.origin.Invocation; was != nil && (was.Playbook != is.Playbook || was.Inventory != is.Inventory || was.Root != is.Root || was.Cluster != is.Cluster) {
		return nil, fmt.Errorf("%w: run %s was for another playbook or cluster", ErrInvalid, id)
	}
	replay, err := j.cluster.fold(id)
	if err != nil {
		return nil, err
	}
	r := newResult(replay.Report(), run.Origin)
	if r.Log = run.Log; run.Running {
		r.Outcome, r.Err = Busy, fmt.Errorf("run %s is still running", id)
	}
	return r, nil
}
