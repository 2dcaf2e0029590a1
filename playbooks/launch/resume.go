package launch

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"certbook/actions/certs/overview"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/internal/procedure"
	"certbook/playbooks/internal/nextstep"
	"certbook/schema/display"
)

// Resume prepares the rest of a run that was interrupted or has failed; "" is the newest one, and first that
// of the inventory if the options have one. It uses the documents of that run, which must be unchanged.
func (c *Cluster) Resume(ctx context.Context, name string) (*Job, error) {
	if err := c.notKubeconfig(name); err != nil {
		return nil, err
	}
	if name == "" && c.opt.Inventory != "" {
		name = c.lastStopped(ctx)
	}
	past, err := c.runs().Resume(name)
	if err != nil {
		return nil, err
	}
	o, run := c.continuing().opt, past.Run
	if in := run.Origin.Invocation; o.Rollout == "" { // A run that somebody resumes by hand still belongs to its rollout.
		o.Fleet, o.Rollout = in.Fleet, in.Rollout
	}
	if err := o.Repeat(run); err != nil {
		return nil, err
	}
	j, err := c.with(o).Load(ctx, o.playbookOf(run))
	if err != nil {
		return nil, nextstep.WithMissedCleanup(err, past)
	}
	if err := j.useDocumentsOf(run); err != nil {
		return nil, nextstep.WithMissedCleanup(j.adviser().AfterEdit(err, past.Operation), past)
	}
	fmt.Fprintf(o.Notices, "resuming run %s of %s\n", display.Line(run.ID), display.Line(run.Origin.Playbook))
	j.docs.Playbook = past.Playbook(j.docs.Playbook)
	in := withMovedInventory(run, j.origin.Invocation)
	j.origin = engine.Origin{Invocation: in, Resumes: run.ID, Displaces: run.Origin.Displaces}
	j.earlier = earlierRuns{operation: &past.Operation, owns: past.Owns, firstAttempt: past.Operation.First().ID, done: past.Done}
	j.earlier.wasUnattended = c.wasUnattended(j.earlier.firstAttempt)
	j.earlier.isResumedByHand = c.opt.Rollout == ""
	return j, nil
}

// lastStopped returns the ID of the run that has stopped on the cluster that the options name, or "".
func (c *Cluster) lastStopped(ctx context.Context) string {
	runs := c.allRuns()
	_, keys := nextstep.Adviser{Origin: engine.Origin{Invocation: c.identity(ctx)}, Runs: c.runs()}.Recognize(nil, runs)
	if stopped, found := status.LastStopped(runs, keys.Has); found {
		return stopped.Last().ID
	}
	return ""
}

// withMovedInventory returns the flags of an earlier run. If its inventory no longer exists, or may lead to another
// cluster by now, they have the present one, and its files.
func withMovedInventory(run *history.Run, present *engine.Invocation) *engine.Invocation {
	earlier := run.Origin.Invocation
	isOutdated := history.KeyOf(earlier).IsGone() || run.IsEdited(earlier.Inventory)
	if !isOutdated || !filepath.IsAbs(present.Inventory) {
		return earlier
	}
	moved := *earlier
	moved.Inventory, moved.MoreInventories = present.Inventory, present.MoreInventories
	move := procedure.Move{From: earlier.Inventory, To: present.Inventory}
	moved.Playbook, moved.SiteOverlays = move.Find(earlier.Playbook), move.FindAll(earlier.SiteOverlays)
	moved.Overlays, moved.Vars = move.FindAll(earlier.Overlays), move.FindAll(earlier.Vars)
	return &moved
}

// continuing returns the cluster for resuming or undoing a run. An earlier release may have begun that run with
// documents that are refused today, and they must stay as they are.
func (c *Cluster) continuing() *Cluster {
	o := c.mending().opt
	o.continuesRun = true
	return c.with(o)
}

// wasUnattended reports whether a timer has started a run. Its log says so with what it has found on each master.
func (c *Cluster) wasUnattended(run string) bool {
	replay, _ := c.replay(run) // A resume has read this log before.
	sawTimer := func(h overview.HostCheck) bool { return h.Expiry != nil && h.Expiry.Trust.Unattended }
	return slices.ContainsFunc(overview.New(replay.Report(), time.Now()).Hosts, sawTimer)
}
