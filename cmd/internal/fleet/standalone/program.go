package standalone

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/playbooks/launch"
	"certbook/schema/display"
)

// driver is one call of Roll. As a [fleet.Program], it keeps the rollout in a file and starts tasks on this machine.
type driver struct {
	*Controller
	Order
	*stored
	ctx       context.Context
	concerned []fleet.Cluster
	clusters  map[string]fleet.Cluster // these by name
	answers   chan func()              // each records the result of a task
	unsaved   bool                     // something has happened that must not be forgotten
	alarmed   bool
	changed   int
	lacks     view.Lacks
}

func (d *driver) Now() time.Time { return time.Now().UTC() }
func (d *driver) Draining() bool { return false }

func (d *driver) Cancelled() bool {
	select {
	case <-d.Cancel:
		return true
	default:
		return false
	}
}

// Store saves the rollout, unless that can wait.
func (d *driver) Store(next fleet.Decision) error {
	if next.Phase != d.Phase {
		d.Progress.Phase(next)
	}
	if !d.mustSave(next) {
		return nil
	}
	d.Phase, d.Until, d.Saved, d.unsaved = next.Phase, next.Wake, d.Now(), false
	if err := write(d.file, d.stored); err != nil {
		return display.Errorf("cannot save the rollout, so nothing more was started: %w; fix that, and repeat the command", err)
	}
	return nil
}

// mustSave reports whether the rollout has to be saved before a decision is carried out. What looks have found
// may wait for a few seconds, because they can be repeated.
func (d *driver) mustSave(next fleet.Decision) bool {
	startsARun := slices.ContainsFunc(next.Start, func(t fleet.Task) bool { return t.Step == fleet.Run })
	if d.unsaved || startsARun || next.Phase != d.Phase {
		return true
	}
	return len(next.Start) > 0 && time.Since(d.Saved) >= 5*time.Second
}

func (d *driver) Start(t fleet.Task, done func(fleet.Result)) {
	d.Progress.Task(t, nil, map[fleet.Step]string{fleet.Run: "started"}[t.Step])
	cluster := d.clusters[t.Cluster]
	cluster.Set = d.cluster(cluster).Set
	go func() {
		report, err := d.Do(d.ctx, cluster, t)
		if errors.Is(err, context.Canceled) {
			return
		}
		if err != nil {
			report = fleet.Report{Result: fleet.Result{Outcome: fleet.Failed}, Reason: err.Error()}
		}
		d.answers <- func() {
			done(report.Result)
			d.note(t, report)
		}
	}()
}

// note keeps the texts of a report, which the rollout does not have.
func (d *driver) note(t fleet.Task, report fleet.Report) {
	d.Progress.Task(t, &report.Result, describe(t, report))
	for _, warning := range report.Warnings {
		d.Progress.Line(display.Message("warning: %s", t.Cluster+": "+display.Line(warning)))
	}
	if t.Step == fleet.Look {
		d.lacks.Add(t.Cluster, report)
	}
	report.Warnings = nil // The cluster's own log and status keep them.
	d.unsaved = d.unsaved || t.Step != fleet.Look && t.Step != fleet.Recheck
	if report.Outcome == fleet.Changed {
		d.changed++
	}

	seen, before := sighting{report, d.clusters[t.Cluster].Inventory, d.Now()}, d.Clusters[t.Cluster]
	seen.remember(before)
	if t.Step == fleet.Verify || t.Step == fleet.Recheck {
		seen.Run = cmp.Or(seen.Run, before.Run)
		seen.LastDays = before.LastDays // A health check has neither all hosts nor the threshold of the playbook.
	}
	passed := seen.Outcome == fleet.Healthy || seen.Outcome == fleet.NoKubernetes
	playbookHasReported := slices.Contains([]fleet.Outcome{fleet.Changed, fleet.NotDue, fleet.Waiting, fleet.Postponed, fleet.Busy}, before.Outcome)
	reportSaysMore := before.Reason != "" || t.Step == fleet.Recheck
	switch {
	case t.Step == fleet.Look && before.Outcome == fleet.Due && seen.Outcome != fleet.Due && d.awaitsApproval(t.Cluster):
		before.Expires, before.LastDays = seen.Expires, seen.LastDays || before.LastDays
		seen = before // The approver still has to see its plan.
	case passed && playbookHasReported && reportSaysMore:
		return // A check that has passed adds nothing to what the playbook has found.
	case t.Step == fleet.Recheck && d.wasDismissedAfterItsChange(t.Cluster):
		return // Its reason says that.
	case seen.Outcome == fleet.NoKubernetes: // That is no state of a cluster.
		seen.Outcome = fleet.Changed
	}
	d.Clusters[t.Cluster] = seen
}

func (d *driver) awaitsApproval(cluster string) bool {
	return slices.ContainsFunc(d.Rollout.Members, func(m fleet.Member) bool { return m.Name == cluster && d.Rollout.Unapproved(m) })
}

func (d *driver) wasDismissedAfterItsChange(cluster string) bool {
	return slices.ContainsFunc(d.Rollout.Members, func(m fleet.Member) bool { return m.Name == cluster && m.Outcome == fleet.Attention })
}

// Ask reads the standings from the run directories.
func (d *driver) Ask(q fleet.Question, done func([]fleet.Standing, bool)) error {
	standings, err := d.Answer(q, d.concerned, d.Rollout.ID, d.Rollout.Playbook)
	if err != nil {
		return err
	}
	done(standings, true)
	d.unsaved = true
	for _, m := range d.Rollout.Members {
		seen := d.Clusters[m.Name]
		seen.Inventory = d.clusters[m.Name].Inventory
		if m.Changed { // If the rollout was killed during the run, it has only seen the old certificates.
			seen.LastDays = m.LastDays
		}
		switch {
		case m.Outcome == fleet.Attention && seen.Outcome != fleet.Attention: // Otherwise its verification has given the reason.
			seen.At, seen.Next = d.Now(), nil
			seen.Reason = display.Message("its change was dismissed, so this rollout goes on without it")
		case m.LeftOut:
			seen.Reason = view.LeftOutReason()
		case m.Outcome == fleet.Undone:
			seen.Reason, seen.Next, seen.Run = "", nil, ""
		case m.Inherited:
			seen.Run = m.Run
			seen.Reason, seen.Next = unprovenReason(m.Run), nil
		}
		d.Clusters[m.Name] = seen
	}
	return nil
}

func (d *driver) Announce(next fleet.Decision) {
	if d.Alarm != nil && !d.alarmed && d.Rollout.StarvesInSoak(next) {
		d.alarmed = true
		d.Alarm(d.status(view.Run, d.stored))
	}
}

func (d *driver) Wait(next fleet.Decision) (leave bool, err error) {
	if next.Phase == fleet.Approval {
		onlyApprovalIsLeft := next.Wake.IsZero()
		if approved := d.approve(onlyApprovalIsLeft); approved || onlyApprovalIsLeft {
			return !approved, nil
		}
	}
	cancel := d.Cancel
	if d.Rollout.Cancelled {
		cancel = nil
	}
	ticks := time.NewTicker(250 * time.Millisecond)
	defer ticks.Stop()
	for next.Wake.IsZero() || d.Now().Before(next.Wake) {
		select {
		case record := <-d.answers:
			record()
			return false, nil
		case <-cancel:
			return false, nil
		case <-d.ctx.Done():
			return true, launch.ErrInterrupted
		case <-ticks.C:
			d.Progress.Show(d.Rollout, d.Until, d.Runner.Progress)
		}
	}
	return false, nil
}
