package nextstep

import (
	"cmp"
	"slices"

	"certbook/engine"
	"certbook/playbooks"
	"certbook/playbooks/status"
	"certbook/playbooks/status/procedure"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file compares the present command with the old one of its cluster, for advice and for warnings.

// recall returns what is remembered of the commands for the cluster. mayBeMoved is that of [status.Store.Procedures].
func (a Adviser) recall() (record procedure.Record, mayBeMoved bool) {
	record, mayBeMoved = status.In(string(a.Runs)).Procedures(a.seenIn(a.Seen()), a.EarlierRuns())
	if a.IsOfFleet {
		record.Fleet = a.Origin.Invocation.SiteOverlays
	}
	return record, mayBeMoved
}

// today returns what holds for the cluster's commands now, if a fleet gives it some overlays.
func (a Adviser) today(ofFleet []string) procedure.Today {
	return procedure.Today{Inventory: a.Origin.Invocation.Inventory, Fleet: ofFleet, Loader: a.Load}
}

// WhyNoTimer is [procedure.Record.WhyNoTimer] for the flags of this run.
func (a Adviser) WhyNoTimer(needsAttention bool) string {
	record, _ := a.recall()
	return record.WhyNoTimer(a.Origin.Invocation.Identity(), a.TypedScope(), a.today(record.Fleet), needsAttention)
}

// present returns the procedure of this run. A run of a repair also has variables that nobody has typed.
func (a Adviser) present() procedure.Procedure {
	in := a.Origin.Invocation
	p := procedure.Procedure{Playbook: in.Identity(), Settings: a.typedSettings(in.Identity(), in), Inventory: in.Inventory, Files: a.SiteFiles()}
	p.Set = advice.Redacted(advice.LastingFor(p.Playbook, p.Set, advice.ForCluster))
	p.ForGates = advice.Redacted(advice.LastingFor(p.Playbook, a.Docs.SetForGates(), advice.ForCluster))
	if typed := a.Origin.Repair.Arguments(); typed != nil {
		p.Set = slices.DeleteFunc(p.Set, func(assignment string) bool { return !slices.Contains(typed, assignment) })
	}
	return p
}

// compare compares this run with the old command. A rollback only lacks the hooks that follow a change: it skips those
// before one, and takes the cleanup from its run.
func (a Adviser) compare(record procedure.Record) procedure.Comparison {
	in := a.Origin.Invocation
	if !procedure.HasProcedure(in.BasedOn) && in.BasedOn != "rollback" {
		return procedure.Comparison{}
	}
	c := record.Compare(in.BasedOn, a.typedSettings(in.BasedOn, in), a.today(record.Fleet))
	if in.BasedOn == "rollback" {
		return procedure.Comparison{Lost: procedure.StepsAt("after_", slices.Concat(c.Lacking, c.Lost))}
	}
	return c
}

// MayLack reports whether it is worth a dry run to find out if [Adviser.Lacks] has a warning.
func (a Adviser) MayLack() bool {
	record, mayBeMoved := a.recall()
	c := a.compare(record)
	return mayBeMoved && procedure.HasProcedure(a.Origin.Invocation.BasedOn) || len(c.Lacking)+len(c.Lost)+len(c.Recent) > 0
}

// Lacks says how a run that would change hosts differs from the old command. If it lacks gates or hooks, the first
// warning names them, and the second has that command. Steps that no command has, and all other differences, get notes.
func (a Adviser) Lacks() (warnings, notes []string) {
	record, _ := a.recall()
	c, in := a.compare(record), a.Origin.Invocation
	lacks := func(files []procedure.File) string {
		if len(c.Recent) > 0 {
			return display.Message("this run lacks gates or hooks that the cluster's recent runs had: %s; "+
				"to always run them, list the file under %s in the inventory", procedure.Describe(slices.Concat(files, c.Recent)), c.OverlaysKey)
		}
		return display.Message("this run lacks gates or hooks that the cluster's last run had: %s; "+
			"to always run them, list the file under %s in the inventory", procedure.Describe(files), c.OverlaysKey)
	}
	isNewRun := a.Origin.Resumes+a.Origin.Undoes == ""
	if !isNewRun {
		c = procedure.Comparison{Lost: slices.Concat(c.Lacking, c.Lost)}
	}
	switch {
	case len(c.Lacking) > 0:
		warnings = []string{lacks(c.Lacking), a.withOldCommand(c.WithOldSteps(), c)}
	case len(c.Lost) > 0 && isNewRun && record.BeginsRotation(in.Identity()): // A person has decided that, and no advice.
		return []string{lacks(c.Lost), display.Message("no command does this work with all of those steps; " +
			"to give them to every new run, move them to hook points in an overlay")}, nil
	case len(c.Recent) > 0: // Their runs are not the old command, so none is offered.
		warnings = []string{lacks(nil)}
	}
	if len(c.Lost) > 0 {
		notes = append(notes, display.Message("this run goes without these steps of the cluster's last run: %s; "+
			"every run has the steps that the inventory's overlays insert at hook points", procedure.Describe(c.Lost)))
	} else if note := c.NoteOnMissing(); note != "" {
		notes = append(notes, note)
	}
	if c.DiffersBesidesSteps() {
		ways := []string{display.Message("this one is run %s", c.TodaysLabel())}
		if len(c.Lacking) == 0 { // Otherwise the warning has the old command.
			ways = append(ways, a.withOldCommand(display.Message("to run %s", c.OldLabel()), c))
		}
		notes = append(notes, display.Remedies(display.Message("this command differs from that of the cluster's last run"), ways...))
	}
	return warnings, notes
}

// withOldCommand returns a text, and the command that does the work of this run with the old settings. A rollout only
// gets the arguments, because a command for this cluster alone would bypass the waves.
func (a Adviser) withOldCommand(text string, c procedure.Comparison) string {
	in := a.Origin.Invocation
	if in.Fleet != "" {
		old := advice.Settings(c.Old.Without(in.SiteOverlays...))
		arguments := advice.Run(cmp.Or(old.Copy, in.Identity())).WithSettings(old).Arguments()[1:]
		return display.Message("%s, roll out: %s", text, string(advice.Join(arguments...)))
	}
	if reason := a.whyWait(a.Seen()); reason != "" {
		return display.Message("no other command is suggested for this cluster, because %s", reason)
	}
	run := advice.Run(in.Identity(), advice.LastingFor(in.Identity(), in.Set, advice.ForWork, advice.Permission, advice.ForRun)...)
	run.Limit, run.BreakLock = in.Limit, a.BreakLock
	return a.scope(in, func(string) procedure.Settings { return c.Old }).ForUser().Again(run).After(text).String()
}

// choosing returns the scope of the run with the paths of an invocation, and with the old command of its cluster. The
// run's own playbook is advised as it was typed, unless that lacks gates or hooks.
func (a Adviser) choosing(in *engine.Invocation, recall func() procedure.Record) advice.Scope {
	choose := remembering(func(playbook string) advice.Choice {
		typed := a.typedSettings(playbook, in)
		if !isBuiltIn(playbook) || !procedure.HasProcedure(playbook) {
			return advice.Choice{First: advice.Settings(typed)}
		}
		return recall().Choose(playbook, typed, a.today(recall().Fleet))
	})
	scope := a.scope(in, func(playbook string) procedure.Settings {
		if playbook == in.Identity() && len(a.compare(recall()).Lacking) == 0 {
			return a.typedSettings(playbook, in)
		}
		return procedure.Settings(choose(playbook).First)
	})
	scope.Choice = choose
	return scope
}

// typedSettings returns what a playbook takes of the settings that a run was given. Those of a prune or a rollback were
// meant for that command alone.
func (a Adviser) typedSettings(playbook string, in *engine.Invocation) procedure.Settings {
	own := procedure.Procedure{Playbook: in.Identity(), Settings: procedure.Settings(status.SettingsOf(in))}
	own.Overlays = in.Overlays
	isForItself := playbook != advice.CheckOnly && (in.BasedOn == "prune" || in.BasedOn == "rollback")
	if playbook != own.Playbook && (isForItself || !isBuiltIn(playbook)) {
		return procedure.Settings{}
	}
	today := a.today(in.SiteOverlays)
	return today.WithFleet(playbook, today.Fit(playbook, own))
}

func isBuiltIn(playbook string) bool { return slices.Contains(playbooks.Names(), playbook) }
