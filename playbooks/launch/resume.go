package launch

import (
	"context"
	"fmt"

	"certbook/engine"
	"certbook/schema/display"
)

// Resume prepares the rest of a run that was interrupted or has failed; "" is the newest one. It
// uses the documents of that run, which must be unchanged.
func (c *Cluster) Resume(ctx context.Context, name string) (*Job, error) {
	past, err := c.runs().Resume(name)
	if err != nil {
		return nil, err
	}
	o, run := c.opt, past.Run
	if err := o.Repeat(run); err != nil {
		return nil, err
	}
	j, err := c.with(o).Load(ctx, run.Origin.Invocation.Playbook)
	if err != nil {
		return nil, err
	}
	if err := j.useDocumentsOf(run); err != nil {
		return nil, err
	}
	fmt.Fprintf(o.Notices, "resuming run %s of %s: %s\n", display.Line(run.ID), display.Line(run.Origin.Playbook), display.Line(run.Ended()))
	j.docs.playbook, j.done, j.ownsLock = past.Playbook(j.docs.playbook), past.Done, past.Owns
	j.origin = engine.Origin{Invocation: run.Origin.Invocation, Resumes: run.ID}
	return j, nil
}
