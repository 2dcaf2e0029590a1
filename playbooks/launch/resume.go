package launch

import (
	"context"
	"errors"
	"fmt"

	"certbook/engine"
	"certbook/schema/display"
)

// Resume prepares the rest of a run that was interrupted or has failed; "" is the newest one. It
// uses the documents of that run, which must be unchanged.
func (c *Cluster) Resume(ctx context.Context, name string) (*Job, error) {
	if err := c.notKubeconfig(name); err != nil {
		return nil, err
	}
	past, err := c.runs().Resume(name)
	if err != nil {
		return nil, err
	}
	o, run := c.opt, past.Run
	if in := run.Origin.Invocation; o.Rollout == "" { // A run that somebody resumes by hand still belongs to its rollout.
		o.Fleet, o.Rollout = in.Fleet, in.Rollout
	}
	if err := o.Repeat(run); err != nil {
		return nil, err
	}
	j, err := c.with(o).Load(ctx, run.Origin.Invocation.Playbook)
	if err != nil {
		return nil, withMissedCleanup(err, past)
	}
	if err := j.useDocumentsOf(run); err != nil {
		return nil, withMissedCleanup(err, past)
	}
	fmt.Fprintf(o.Notices, "resuming run %s of %s: %s\n", display.Line(run.ID), display.Line(run.Origin.Playbook), display.Line(run.Ended()))
	j.docs.playbook, j.done, j.ownsLock = past.Playbook(j.docs.playbook), past.Done, past.Owns
	j.origin = engine.Origin{Invocation: run.Origin.Invocation, Resumes: run.ID, Displaces: run.Origin.Displaces}
	j.continues, j.docs.operation = &past.Operation, past.Operation.First().ID
	return j, nil
}

// Decide returns the job with what the user knows about steps, as HOST/STEP, that no log can tell; see
// [engine.UndecidedError]. In a rollback, done are steps that were undone by hand.
func (j *Job) Decide(done, again []string) *Job {
	out := *j
	out.done.Settled, out.done.Again = done, again
	return &out
}

// continued returns a plan with what follows from the earlier runs of its operation.
func (j *Job) continued(plan *engine.Plan) (*engine.Plan, error) {
	if j.continues != nil && !plan.Run.Plan {
		if err := j.cluster.runs().CheckUnchanged(*j.continues); err != nil {
			return nil, err
		}
	}
	if j.undo == nil {
		plan = plan.Remaining(j.done)
	} else {
		u := *j.undo
		u.Past.Settled, u.Covers = j.done.Settled, covered(plan)
		plan = plan.Undoing(u)
	}
	err := plan.Undecided(RunDirFlag(j.cluster.opt.RunDir))
	if err != nil && !errors.As(err, new(*engine.UndecidedError)) {
		err = usageError{err}
	}
	return plan, err
}
