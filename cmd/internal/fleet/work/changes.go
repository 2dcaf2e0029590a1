package work

import (
	"errors"
	"slices"
	"strings"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/engine"
	"certbook/engine/history"
)

// change is what one rollout has done to the cluster, according to the logs of its runs.
type change struct {
	*record
	lastRun string              // the newest run that has changed something, also if it was undone since
	inPlace []history.Operation // the operations of which something is left on the hosts, oldest first
	open    *leftover           // the operation, or its rollback, has stopped halfway
	logLost bool                // the log of a run that has changed it was removed or damaged
	ended   time.Time           // when the last operation has ended; zero if it has not

	// fullyInPlace says that the last task has made its change, and that nothing of that was undone.
	fullyInPlace bool
}

// unproven reports whether the cluster was changed, and has not been proven healthy since.
func (ch change) unproven() bool {
	switch {
	case ch.Proof == proofDismissed:
		return false
	case ch.open != nil:
		return true
	}
	return ch.Proof.missing() && ch.mayBeInPlace()
}

// mayBeInPlace reports whether the cluster still has the change, or has lost the log that would tell.
func (ch change) mayBeInPlace() bool { return len(ch.inPlace) > 0 || ch.logLost }

// hasFailed reports whether the change has made the cluster unhealthy, and nobody has dismissed that. It stays true
// after the change was rolled back, or taken out by hand.
func (ch change) hasFailed() bool {
	return ch.Proof == proofFailed || ch.TakenOut && ch.Proof != proofDismissed
}

// dismissedInPlace reports whether a person has decided to go on without the proof of a change that the cluster still has.
func (ch change) dismissedInPlace() bool {
	return ch.Proof == proofDismissed && ch.mayBeInPlace()
}

// soakEnds returns the time from which a health check proves something about the change.
func (ch change) soakEnds() time.Time {
	if ch.logLost {
		return time.Time{} // Nobody knows when it began.
	}
	if ch.ended.IsZero() {
		return time.Now().UTC().Add(ch.Task.Soak)
	}
	return ch.ended.Add(ch.Task.Soak)
}

// ownRuns returns the runs of this cluster. In 0.3.0, clusters with the same name shared a directory.
func (c Cluster) ownRuns() history.Runs {
	all, _ := c.runs().Runs() // The locks on the hosts stop a run after one whose log cannot be read.
	keys := c.keysAmong(all)
	all.Join(keys)
	return slices.DeleteFunc(all, func(r *history.Run) bool { return !keys.Has(r.Origin.Invocation) })
}

// keysAmong returns the key of this cluster, and the former ones that some runs have. In the cluster's own directory
// only the inventory counts, because the cluster may have been renamed, or changed by hand.
func (c Cluster) keysAmong(runs history.Runs) history.Cluster {
	keys := history.Cluster{{Name: c.Name, Inventory: c.Inventory}}
	inventories := append([]string{c.Inventory}, c.FormerInventories...)
	for _, r := range runs {
		if in := r.Origin.Invocation; in != nil && slices.Contains(inventories, in.Inventory) && !keys.Has(in) {
			keys = append(keys, history.KeyOf(in))
		}
	}
	return keys
}

// changes returns what each rollout has done to the cluster, the oldest change first. It connects to no host.
func (c Cluster) changes() ([]*change, error) {
	records, err := c.records()
	if err != nil || len(records) == 0 {
		return nil, err
	}
	all := c.ownRuns()
	open := openOperations(all)
	var list []*change
	for _, rec := range records {
		list = append(list, c.changeOf(rec, all, open))
	}
	slices.SortFunc(list, func(a, b *change) int { return strings.Compare(a.lastRun, b.lastRun) })
	return list, nil
}

func (c Cluster) changeOf(rec *record, all history.Runs, open []history.Operation) *change {
	ch := &change{record: rec}
	seen := map[string]bool{}
	for _, id := range rec.runIDs() {
		i := slices.IndexFunc(all, func(r *history.Run) bool { return r.ID == id })
		if i < 0 { // Usually the task has ended before its run began.
			if id == rec.Run && rec.madeChange() && c.isUnreadable(id) {
				ch.lastRun, ch.logLost = id, true
			}
			continue
		}
		op := all.Operation(all[i])
		if seen[op.First().ID] || !c.hasChanged(op, rec) {
			continue
		}
		seen[op.First().ID] = true
		ch.lastRun, ch.fullyInPlace = op.Last().ID, false

		// A rollback can be rolled back, which brings the change back.
		op.Rollbacks = slices.DeleteFunc(op.Rollbacks, func(r *history.Run) bool { return !hadEffect(r) || all.Operation(r).UndoneBy() != nil })
		if op.UndoneBy() != nil {
			continue
		}
		ch.inPlace = append(ch.inPlace, op)
		ch.ended = op.Last().Finished
		ch.fullyInPlace = rec.madeChange() && len(op.Rollbacks) == 0 && !rec.TakenOut
		if j := slices.IndexFunc(open, func(o history.Operation) bool { return op.Owns(o.First().ID) }); j >= 0 {
			ch.open = &leftover{open[j], true}
		}
	}
	return ch
}

// isUnreadable reports whether the log of a run is gone or damaged, and not just that of another cluster.
func (c Cluster) isUnreadable(run string) bool {
	_, err := c.runs().Run(run)
	return err != nil
}

func (r *record) madeChange() bool { return r.Report != nil && r.Report.Outcome == fleet.Changed }

// hadEffect reports whether a run may have left the hosts different from how it found them.
func hadEffect(r *history.Run) bool {
	return r.Outcome != engine.OutcomeUnchanged && r.Outcome != engine.OutcomeReverted
}

// hasChanged reports whether an operation of a rollout has changed a host, and has not restored it itself.
func (c Cluster) hasChanged(op history.Operation, rec *record) bool {
	if rec.madeChange() && op.Last().ID == rec.Report.Run {
		return true // This spares reading the log in the usual case.
	}
	if !slices.ContainsFunc(op.Attempts, hadEffect) {
		return false
	}
	activity, err := c.runs().Activity(op.Last().ID)
	if err != nil {
		return true // Without its log, nobody can say that the operation has changed nothing.
	}
	for _, host := range activity.Hosts {
		if len(host.Changes) > 0 {
			return true
		}
	}
	return false
}

// Standing returns what the run directory says about the cluster to a rollout of a playbook. If the
// playbook is "", the rollout will not run on this cluster. Standing connects to no host.
func (c Cluster) Standing(rollout, playbook string) (fleet.Standing, error) {
	s := fleet.Standing{Cluster: c.Name}
	changes, err := c.changes()
	s.Waived = c.isWaived(changes)
	for _, ch := range changes {
		own := ch.Task.Rollout == rollout
		if own {
			s.LastRunTask = ch.Task.Number
		}
		// What an earlier version of the playbook has done is no evidence for the present one.
		if own && ch.fullyInPlace && !ch.wasEdited(playbook) {
			s.Changed, s.Run = true, ch.lastRun
			s.Healthy = ch.Proof == proofPassed
		}
		// A task that has outlived its rollout may be about to change the cluster.
		mayBeChanging := ch.Report == nil && ch.Proof.missing()
		unproven := ch.unproven() || mayBeChanging && c.Working()
		wasUnhealthyWithIt := ch.fullyInPlace && ch.WasUnhealthy
		switch {
		case ch.Proof == proofDismissed:
			goesOnWithout := own && ch.dismissedInPlace() || ch.open != nil
			s.Dismissed = s.Dismissed || goesOnWithout
		case ch.open != nil && playbook != "" && c.resumes(ch.open, playbook):
			// The rollout finishes this run, and verifies the cluster afterwards.
		case own && (unproven || wasUnhealthyWithIt):
			s.Own = ch.addTo(nil)
		case unproven:
			s.Earlier = ch.addTo(s.Earlier)
		}
	}
	return s, err
}

// StandingOutside is [Cluster.Standing] for a rollout that leaves the cluster out.
func (c Cluster) StandingOutside(rollout, playbook string) (fleet.Standing, error) {
	s, err := c.Standing(rollout, "")
	if failure, _ := c.FailureOf(playbook); failure != nil { // Standing has read the same records.
		s.FailedIn = failure.Wave
	}
	return s, err
}

// addTo returns the summary of this unproven change and of older ones, which may be nil.
func (ch change) addTo(older *fleet.Unproven) *fleet.Unproven {
	sum := fleet.Unproven{Run: ch.lastRun, SoakEnds: ch.soakEnds(), Budget: ch.Task.Budget}
	if ch.open != nil || ch.Proof == proofFailed {
		sum.Unhealthy, sum.SoakEnds = true, time.Time{}
	}
	if older == nil {
		return &sum
	}
	sum.Unhealthy = sum.Unhealthy || older.Unhealthy
	if older.SoakEnds.After(sum.SoakEnds) {
		sum.SoakEnds = older.SoakEnds
	}
	if older.Budget.MaxFailures < sum.Budget.MaxFailures {
		sum.Budget = older.Budget
	}
	return &sum
}

// HasUnproven reports whether a change that one of these fleets has made from a site is unproven. site may be
// [fleet.AllSites]. A record that cannot be read says nothing about its fleet, and does not count.
func (c Cluster) HasUnproven(fleetIDs []string, site string) bool {
	ours := func(r *record) bool {
		return slices.Contains(fleetIDs, r.FleetID) && (site == fleet.AllSites || r.Task.Site == site)
	}
	if records, _ := c.records(); !slices.ContainsFunc(records, ours) {
		return false
	}
	changes, err := c.changes()
	return err != nil || slices.ContainsFunc(changes, func(ch *change) bool { return ours(ch.record) && ch.unproven() })
}

// Import stores with the cluster what 0.3.0 has stored only in a rollout: that a change is unproven.
func (c Cluster) Import(unproven fleet.Unproven) error {
	records, err := c.records()
	for _, r := range records {
		isThatChange := r.Run == unproven.Run || r.Report != nil && r.Report.Run == unproven.Run
		if r.Proof != proofUnknown || !isThatChange {
			continue
		}
		r.FleetID, r.Task.Budget = c.FleetID, unproven.Budget
		if run, err := c.runs().Run(unproven.Run); err == nil && unproven.SoakEnds.After(run.Finished) {
			r.Task.Soak = unproven.SoakEnds.Sub(run.Finished)
		}
		found := proofPending
		if unproven.Unhealthy {
			found = proofFailed
		}
		err = errors.Join(err, r.prove(found))
	}
	return err
}

// Failure is a playbook's last change of a cluster, after which that was unhealthy.
type Failure struct {
	FleetID string
	Site    string
	Wave    string // the name of the wave whose budget it has cost
}

// FailureOf returns how a playbook has failed on the cluster, or nil if its last change there has not. An edited or
// renamed file counts as the same playbook. FailureOf connects to no host.
func (c Cluster) FailureOf(playbook string) (*Failure, error) {
	if records, err := c.records(); !slices.ContainsFunc(records, func(r *record) bool { return r.Proof == proofFailed || r.TakenOut }) {
		return nil, err // This spares reading the logs in the usual case.
	}
	changes, err := c.changes()
	digest := digestOf(playbook)
	for _, ch := range slices.Backward(changes) {
		samePlaybook := ch.Task.Playbook == playbook || digest != "" && ch.Playbook == digest
		if !samePlaybook || ch.lastRun == "" {
			continue
		}
		if !ch.hasFailed() {
			break
		}
		return &Failure{FleetID: ch.FleetID, Site: ch.Task.Site, Wave: ch.Task.Budget.Wave}, nil
	}
	return nil, err
}

// Rollout is a rollout that has changed the cluster.
type Rollout struct {
	ID, Playbook string
	FleetID      string // "" if 0.3.0 has made the change
	LastRun      string
	InPlace      bool // the change was not undone
	Harmful      bool // the cluster was unhealthy or half changed afterwards, and was not found healthy since
}

// Rollouts returns the rollouts that have changed the cluster, the oldest first. It connects to no host.
func (c Cluster) Rollouts() (list []Rollout, err error) {
	changes, err := c.changes()
	for _, ch := range changes {
		if ch.lastRun == "" {
			continue
		}
		dismissedAsUnhealthy := ch.Proof == proofDismissed && ch.WasUnhealthy
		list = append(list, Rollout{
			ID: ch.Task.Rollout, Playbook: ch.Task.Playbook, FleetID: ch.FleetID, LastRun: ch.lastRun,
			InPlace: len(ch.inPlace) > 0,
			Harmful: ch.Proof == proofFailed || dismissedAsUnhealthy || ch.open != nil,
		})
	}
	return list, err
}
