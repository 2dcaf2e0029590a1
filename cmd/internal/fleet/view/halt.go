package view

import (
	"slices"

	"certbook/cmd/internal/fleet"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// While a rollout is halted at its canary, no advice changes the clusters that wait for it. The exceptions are
// --dismiss, a repair, and the renewal of a cluster that would expire first. This file decides that for all results.

// canaryHalt is what a rollout has done before it halted at its canary.
type canaryHalt struct {
	failed  []string // These clusters have halted it.
	changed []string
}

// canaryHaltOf returns nil unless a rollout has halted in its first wave, or before any cluster has passed.
func canaryHaltOf(r *fleet.Rollout, summary *FleetRollout) *canaryHalt {
	hasPassed := slices.ContainsFunc(r.Members, func(m fleet.Member) bool { return m.Outcome == fleet.Healthy && !m.Failed })
	isAtCanary := summary.Wave == r.Waves[0].Name || !hasPassed
	if summary.Phase != string(fleet.Halted) || r.Undo != "" || !isAtCanary {
		return nil
	}
	var halt canaryHalt
	for _, m := range r.Members {
		switch {
		case m.Failed:
			halt.failed = append(halt.failed, m.Name)
		case m.Changed:
			halt.changed = append(halt.changed, m.Name)
		}
	}
	return &halt
}

// IsHaltedAtCanary reports whether the rollout has halted in its first wave, or before any cluster has passed.
func (r *FleetRollout) IsHaltedAtCanary() bool {
	return r != nil && r.Phase == string(fleet.Halted) && r.halt != nil
}

// haltedAtCanary returns the rollout that is halted at its canary, or nil.
func (d *FleetDocument) haltedAtCanary() *FleetRollout {
	if d.earlierHalt == nil && d.Rollout.IsHaltedAtCanary() {
		return d.Rollout
	}
	return d.earlierHalt
}

// ShowEarlierHalt adds a rollout that is halted at a canary which the later ones have left out. It may be nil.
func (d *FleetDocument) ShowEarlierHalt(r *FleetRollout) {
	if d.earlierHalt = r; r == nil {
		return
	}
	for _, c := range d.Clusters {
		if c.State == string(fleet.Changed) {
			r.halt.changed = append(r.halt.changed, c.Name)
		}
	}
}

// followsEarlierHalt reports whether the next command is that of an earlier halt. The shown rollout keeps its own if it
// is a rollback, or has left a cluster in the middle of a change.
func (d *FleetDocument) followsEarlierHalt() bool {
	if d.earlierHalt == nil || d.Rollout == nil {
		return d.earlierHalt != nil
	}
	phase := d.phase()
	hasStopped := phase == fleet.Approval || fleet.Decision{Phase: phase}.Ended()
	return hasStopped && phase != fleet.Staged && d.Rollout.Undoes == ""
}

// ShowHalt tells a plan that a rollout is halted at its canary, and reports whether it is.
func (d *FleetDocument) ShowHalt(status *FleetDocument) bool {
	if d.earlierHalt = status.haltedAtCanary(); d.earlierHalt == nil {
		return false
	}
	for _, c := range d.Clusters {
		if c.State != string(fleet.Due) || c.Alone == nil || !slices.Contains(status.starving, c.Name) {
			continue
		}
		if renewal := c.Alone.Renew(); renewal.HasCommand() {
			d.RunNotes = append(d.RunNotes, display.Message("%s may expire first; to renew it alone: %s", c.Name, renewal.String()))
		}
	}
	return true
}

// WaitsForCanary returns what to tell people instead of a command that would change a cluster. It is "" if the
// cluster does not wait for a failed canary, or cannot.
func (d *FleetDocument) WaitsForCanary(c FleetCluster) string {
	r := d.haltedAtCanary()
	if r == nil || c.level() >= broken || slices.Contains(r.halt.failed, c.Name) || slices.Contains(r.halt.changed, c.Name) {
		return ""
	}
	return display.Message("it waits until the rollout of the fleet %s has passed its canary, %s", d.Fleet, display.Names(r.halt.failed, 4))
}

// runCommand matches a command that runs a playbook. A stored result has only the text of its advice.
var runCommand = lazy.Regexp(`certbook\S* (fleet )?run\b`)

// holdAdviceBack ends the advice for each waiting cluster before its first run.
func (d *FleetDocument) holdAdviceBack() {
	if d.haltedAtCanary() != nil {
		d.RunOthers = nil
	}
	for i, c := range d.Clusters {
		wait := d.WaitsForCanary(c)
		if wait == "" {
			continue
		}
		firstRun := slices.IndexFunc(c.Next, func(message string) bool { return runCommand().MatchString(message) })
		switch {
		case firstRun >= 0:
			d.Clusters[i].Next = append(slices.Clone(c.Next[:firstRun]), wait)
		case c.Fix != nil && c.Next == nil:
			d.Clusters[i].Next = []string{wait}
		}
	}
}
