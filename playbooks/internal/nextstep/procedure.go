package nextstep

import (
	"slices"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/internal/procedure"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file compares a run with the procedures that its cluster has had, and adds what it lacks to advised commands.

// recall returns what is remembered of the commands for the cluster. mayBeMoved is that of [status.Store.Procedures].
func (a Adviser) recall() (record procedure.Record, mayBeMoved bool) {
	record, mayBeMoved = status.In(string(a.Runs)).Procedures(a.seenIn(a.Seen()), a.EarlierRuns())
	if a.IsOfFleet {
		record.Fleet = a.Origin.Invocation.SiteOverlays
	}
	for _, p := range record.Procedures {
		if !p.FromLog {
			continue
		}
		if docs := a.Load(p.Playbook, advice.Settings(p.Settings)); docs != nil {
			p.Files, p.ForGates, p.FromLog = docs.SiteFiles(), docs.SetForGates(), false
			p.IsFinished = len(p.ForGates) > 0 && len(record.Pending) == 0 // The log does not tell.
			record = record.With(p)
		}
	}
	return record, mayBeMoved
}

// today returns what holds for the cluster's commands now.
func (a Adviser) today(record procedure.Record) procedure.Today {
	names := procedure.Variables{}
	for host := range a.Docs.Inventory.Hosts {
		for name := range a.Docs.Inventory.VarsOf(host) {
			names[name] = nil
		}
	}
	return procedure.Today{Disk: procedure.ReadFile, Inventory: a.Origin.Invocation.Inventory, Fleet: record.Fleet, Variables: names, Fit: a.fitted}
}

// present returns the procedure of this run.
func (a Adviser) present() procedure.Procedure {
	in := a.Origin.Invocation
	p := procedure.Procedure{Playbook: in.Identity(), Settings: a.typedSettings(in.Identity(), in), Inventory: in.Inventory, Files: a.SiteFiles()}
	isThreshold := func(assignment string) bool { return procedure.NameIn(assignment) == "renew_before" } // The status keeps that itself.
	p.Set = advice.Redacted(slices.DeleteFunc(advice.LastingFor(p.Playbook, p.Set, advice.ForCluster), isThreshold))
	p.ForGates = advice.Redacted(advice.LastingFor(p.Playbook, a.Docs.SetForGates(), advice.ForCluster))
	return p
}

// lacking returns the gates and hooks that the cluster's runs have had, and that this one does not have.
func (a Adviser) lacking(record procedure.Record) []procedure.File {
	playbook := a.Origin.Invocation.BasedOn
	if !procedure.HasProcedure(playbook) && playbook != "rollback" {
		return nil
	}
	return record.Lacking(procedure.Procedure{Playbook: playbook, Files: a.SiteFiles()}, procedure.ReadFile)
}

// MayLack reports whether it is worth a dry run to find out if [Adviser.Lacks] has something to say.
func (a Adviser) MayLack() bool {
	record, mayBeMoved := a.recall()
	return mayBeMoved && procedure.HasProcedure(a.Origin.Invocation.BasedOn) || len(a.lacking(record)) > 0
}

// Lacks returns the warnings for a run that would change hosts without gates or hooks that the cluster's runs have had.
// The first names those steps, and the second says how to have them. If Certbook would advise the very same command,
// there is only a note.
func (a Adviser) Lacks() (warnings, notes []string) {
	record, _ := a.recall()
	lacking := a.lacking(record)
	if len(lacking) == 0 {
		return nil, nil
	}
	in, steps := a.Origin.Invocation, procedure.Describe(lacking)
	typed := a.typedSettings(in.Identity(), in)
	advised := record.Advise(in.Identity(), typed.Restoring(lacking, procedure.ReadFile), a.today(record))
	missing := advised.Without(slices.Concat(typed.Paths(), typed.Set)...)
	missing.Exchange = ""
	warning := display.Message("this run lacks gates or hooks that the cluster's last run had: %s; "+
		"to always run them, list the file under overlays: in the inventory", steps)
	switch continuesRun := a.Origin.Resumes+a.Origin.Undoes != ""; {
	case missing.IsEmpty() && record.BeginsRotation(in.Identity()): // A person has decided that, and no advice.
		return []string{warning, display.Message("no command does this work with all of those steps; " +
			"to give them to every new run, move them to hook points in an overlay")}, nil
	case continuesRun, missing.IsEmpty():
		return nil, []string{display.Message("note: this run goes without these steps of the cluster's last run: %s; "+
			"every run has the steps that the inventory's overlays insert at hook points", steps)}
	case in.Fleet != "": // A command for this cluster alone would bypass the waves.
		arguments := advice.Run(missing.Copy).WithSettings(advice.Settings(missing)).Arguments()[1:]
		return []string{warning, display.Message("to have those steps, add this to the command of the rollout: %s", string(advice.Join(arguments...)))}, nil
	}
	run := advice.Run(in.Identity(), in.Set...)
	run.Limit, run.BreakLock = in.Limit, a.BreakLock
	command := a.scope(in, func(string) procedure.Settings { return advised }).ForUser().Again(run)
	return []string{warning, command.After(display.Message("to run with those steps")).String()}, nil
}

// Unused returns a note on what the last renewal had besides that which a check advises, or nothing.
func (a Adviser) Unused(check *engine.Report) []string {
	if a.IsOfFleet || !slices.ContainsFunc(check.Route, advice.Step.IsAutomatic) { // A fleet has one note for all clusters.
		return nil
	}
	record, _ := a.recall()
	unused := record.Unused(a.typedSettings(advice.Renew, a.Typed), a.today(record))
	if len(unused) == 0 {
		return nil
	}
	return []string{display.Message("note: %s", display.Message("the last renewal also had %s; if every renewal needs that, "+
		"put it under vars: or overlays: in the inventory", display.Names(unused, 0)))}
}

// advisedSettings returns the settings with which a playbook is advised: those of the cluster's procedures, and those of
// this run. The run's own playbook is advised as it was typed, unless that lacks gates or hooks.
func (a Adviser) advisedSettings(playbook string, record procedure.Record, in *engine.Invocation) procedure.Settings {
	typed := a.typedSettings(playbook, in)
	isComplete := playbook == in.Identity() && len(a.lacking(record)) == 0
	if isComplete || !isBuiltIn(playbook) || !procedure.HasProcedure(playbook) {
		return typed
	}
	return record.Advise(playbook, typed, a.today(record))
}
