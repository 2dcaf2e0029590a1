package status

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"certbook/actions/status/internal/threshold"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/internal/procedure"
	"certbook/schema/advice"
)

// The record of a cluster also has the site's procedures, and the work that is pending. Each run brings them up to date
// when it ends. This file adds the runs that have not: those that were killed, and those of earlier releases.

// Procedures returns what is remembered of the commands for the cluster that a run or a check has seen, including those
// of a fleet. mayBeMoved is set if the cluster is unknown, but could be a known one with gates or hooks.
func (s Store) Procedures(seen Cluster, runs history.Runs) (record procedure.Record, mayBeMoved bool) {
	stored, _ := s.records() // 'certbook status' names the files that cannot be read.
	known, others := stored.take(seen)
	known.visit.formerKeys = seen.Keys()
	isStored := len(others) < len(stored)
	if !isStored { // Its first run may have been killed, with an inventory that has been moved since.
		logged, _ := oneForEach(stored.onlyLogged(runs)).take(seen)
		known.visit.formerKeys = union(seen.Keys(), logged.Keys()...)
	}
	record = s.withFleets(known.proceduresAfter(runs), seen).SeenFrom(seen.Inventory, procedure.ReadFile)
	hasSteps := func(c Cluster) bool {
		return slices.ContainsFunc(c.memory.Site.Procedures, procedure.Procedure.HasSteps)
	}
	return record, !isStored && slices.ContainsFunc(others, hasSteps)
}

// Remember gives the result of a run what [Store.Procedures] is to return once that result is saved.
func (c *Cluster) Remember(record procedure.Record) {
	record.AsOf = time.Now().UTC()
	c.memory.Site = record
}

// withFleets returns a record with the newer procedures that the fleets of this run directory have for the inventory of a cluster.
func (s Store) withFleets(record procedure.Record, c Cluster) procedure.Record {
	fleetsDir := filepath.Join(filepath.Dir(string(s)), "fleets")
	fleets, _ := os.ReadDir(fleetsDir) // Most machines have none.
	for _, fleet := range fleets {
		dir := filepath.Join(fleetsDir, fleet.Name(), "clusters")
		clusters, _ := os.ReadDir(dir)
		for _, cluster := range clusters {
			c.Given = cluster.Name()
			found, _ := read(In(filepath.Join(dir, c.Given)).stem(c) + ".json") // Other clusters have no such file.
			record.Fleet = union(record.Fleet, found.overlaysOfFleet()...)
			if ofFleet := found.memory.Site; ofFleet.AsOf.After(record.AsOf) {
				for _, p := range ofFleet.Procedures {
					record = record.WithLast(p)
				}
				record.AsOf = ofFleet.AsOf
			}
		}
	}
	return record
}

// overlaysOfFleet returns those that the last command had from a fleet.
func (c Cluster) overlaysOfFleet() []string {
	if c.memory.Fleet == nil { // Release 0.12.0 has only marked them in the procedures.
		renewal, _ := c.memory.Site.Of(advice.Renew)
		return renewal.OverlaysOfFleet()
	}
	return c.memory.Fleet
}

// proceduresAfter returns the stored procedures with what only the logs of the runs know.
func (c Cluster) proceduresAfter(runs history.Runs) procedure.Record {
	record := c.memory.Site
	record.Fleet = c.overlaysOfFleet()
	var last *history.Run
	for _, r := range runs {
		in := r.Origin.Invocation
		isMissed := !r.Running && r.Started.After(c.memory.Site.AsOf) && c.Keys().Has(in)
		if !isMissed || !countsAsRun(in) {
			continue
		}
		last = r
		_, isKnown := record.Of(in.BasedOn)
		wasHeldBack := r.Postponed || r.Waits
		isFirstUse := !isKnown && r.Outcome != engine.OutcomeUnchanged
		hasCounted := r.HasReplaced() || wasHeldBack || isFirstUse
		mayReplace := r.Origin.Undoes == "" && (!isKnown || !r.Origin.Repair.HasCommand())
		if procedure.HasProcedure(in.BasedOn) && hasCounted && mayReplace {
			record = record.WithLast(loggedProcedure(in))
			record.AsOf = r.Started
		}
	}
	if ofTimer := procedure.Settings(settingsIn(c.memory.Settings)); c.memory.Site.AsOf.IsZero() && len(ofTimer.Paths()) > 0 {
		renewal, _ := record.Of(advice.Renew) // A timer that was held back has left no log.
		renewal.Settings, renewal.FromLog = renewal.With(ofTimer), true
		record = record.With(renewal)
	}
	if last != nil && (Stopped{Operation: runs.Operation(last)}).isHeldBack() {
		if work := loggedWork(last); len(c.Postponed) > 0 || !work.IsRoutine() {
			record = record.Postponing(work, false)
		}
	}
	return record
}

func loggedProcedure(in *engine.Invocation) procedure.Procedure {
	settings := ScopeOf(in).SettingsFor(advice.Run(in.Identity()))
	settings.Set = advice.Redacted(slices.DeleteFunc(settings.Set, threshold.IsSetBy))
	return procedure.Procedure{Playbook: in.Identity(), Settings: procedure.Settings(settings), Inventory: in.Inventory, FromLog: true}
}

func loggedWork(r *history.Run) procedure.Work {
	in := r.Origin.Invocation
	work := procedure.Work{Playbook: in.Identity(), Name: r.Origin.Playbook, Limit: in.Limit, Hosts: r.Hosts, Run: r.ID}
	work.Settings = procedure.Settings(ScopeOf(in).Settings(in.Identity()))
	work.Set = advice.Redacted(work.Set)
	return work.Described(in.Inventory, procedure.ReadFile)
}

// today returns what holds for the commands that the status advises. The status compiles no playbook, so only the last
// command can tell what one playbook takes of another.
func (c Cluster) today() procedure.Today {
	fit := func(playbook string, other procedure.Procedure) procedure.Settings {
		fitting, wasAdvised := c.memory.Advised[playbook]
		if !wasAdvised {
			return other.Settings
		}
		return other.Within(fitting)
	}
	return procedure.Today{Disk: procedure.ReadFile, Inventory: c.Inventory, Fleet: c.memory.Site.Fleet, Fit: fit}
}

// settingsFor returns the settings with which the status advises a playbook.
func (c Cluster) settingsFor(playbook string) advice.Settings {
	if playbook == advice.CheckOnly {
		return advice.Settings{}
	}
	return advice.Settings(c.procedures().Advise(playbook, procedure.Settings{}, c.today()))
}

// procedures returns those of the cluster. The flags of a check stand in for a renewal that has had none.
func (c Cluster) procedures() procedure.Record {
	renewal, _ := c.memory.Site.Of(advice.Renew)
	if !renewal.IsEmpty() {
		return c.memory.Site
	}
	renewal.Settings, renewal.FromLog = c.memory.Advised[advice.Renew], true
	return c.memory.Site.With(renewal)
}
