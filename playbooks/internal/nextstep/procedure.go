package nextstep

import (
	"slices"
	"strings"
	"time"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/internal/procedure"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file compares a run with the procedures that its cluster has had, and adds what it lacks to advised commands.

// recall returns what is remembered of the commands for the cluster. mayBeMoved is that of [status.Store.Procedures].
func (a Adviser) recall() (record procedure.Record, mayBeMoved bool) {
	seen := status.Failed(a.Origin.Invocation, "", time.Now())
	if rep := a.Seen(); rep != nil {
		seen = status.Of(rep, a.Origin.Invocation, time.Now())
	}
	record, mayBeMoved = status.In(string(a.Runs)).Procedures(seen, a.EarlierRuns())
	for _, p := range record.Procedures {
		if !p.FromLog {
			continue
		}
		if docs := a.Load(p.Playbook, advice.Settings(p.Settings)); docs != nil {
			p.Files, p.ForGates, p.FromLog = docs.SiteFiles(), docs.SetForGates(), false
			record = record.With(p)
		}
	}
	return record, mayBeMoved
}

// present returns the procedure of this run.
func (a Adviser) present() procedure.Procedure {
	in := a.Origin.Invocation
	p := procedure.Procedure{Playbook: in.Identity(), Settings: a.typedSettings(in.Identity(), in), Files: a.SiteFiles()}
	isThreshold := func(assignment string) bool { return procedure.NameIn(assignment) == "renew_before" } // The status keeps that itself.
	p.Set = advice.Redacted(slices.DeleteFunc(advice.LastingFor(p.Playbook, p.Set, advice.ForCluster), isThreshold))
	p.ForGates = advice.Redacted(advice.LastingFor(p.Playbook, a.Docs.SetForGates(), advice.ForCluster))
	return p
}

// lacking returns the gates and hooks that the cluster's runs have had, and that this one does not have.
func (a Adviser) lacking(record procedure.Record) (files []procedure.File) {
	playbook := a.Origin.Invocation.BasedOn
	isRollback := playbook == "rollback"
	if !procedure.HasProcedure(playbook) && !isRollback {
		return nil
	}
	// A rollback skips the hooks before a change, and takes the cleanup from the run that it undoes.
	isNeedless := func(step procedure.Step) bool { return isRollback && !strings.HasPrefix(step.At, "after_") }
	for _, p := range slices.Backward(record.Behind(playbook)) {
		for _, file := range p.Files {
			file.Steps = slices.DeleteFunc(slices.Clone(file.Steps), isNeedless)
			if !(procedure.Procedure{Files: files}).Has(file) {
				files = append(files, file)
			}
		}
	}
	if len(files) == 0 {
		return nil
	}
	return procedure.Procedure{Files: a.SiteFiles()}.Lacks(files)
}

// MayLack reports whether it is worth a dry run to find out if [Adviser.Lacks] has something to say.
func (a Adviser) MayLack() bool {
	record, mayBeMoved := a.recall()
	return mayBeMoved && procedure.HasProcedure(a.Origin.Invocation.BasedOn) || len(a.lacking(record)) > 0
}

// Lacks returns the warnings for a run that would change hosts without gates or hooks that the cluster's runs have had.
// The first names those steps, and the second says how to have them.
func (a Adviser) Lacks() []string {
	record, _ := a.recall()
	lacking := a.lacking(record)
	if len(lacking) == 0 {
		return nil
	}
	var named []string
	for _, file := range lacking {
		var ids []string
		for _, step := range file.Steps {
			ids = append(ids, step.ID)
		}
		named = append(named, strings.Join(ids, ", ")+" ("+file.Path+")")
	}
	return []string{
		display.Message("this run lacks gates or hooks that the cluster's last run had: %s; "+
			"the inventory's key overlays makes such steps permanent", strings.Join(named, "; ")),
		a.commandWith(lacking, record).String(),
	}
}

// commandWith returns the command that does the work of this run with the steps that it lacks, or says that none does.
func (a Adviser) commandWith(lacking []procedure.File, record procedure.Record) advice.Advice {
	in, playbook := a.Origin.Invocation, a.Origin.Invocation.Identity()
	typed := a.typedSettings(playbook, in)
	known, _ := record.Of(playbook)
	if slices.ContainsFunc(lacking, func(file procedure.File) bool { return file.Path == known.Copy }) {
		typed.Copy = known.Copy
	}
	settings := a.followed(playbook, record, typed, lacking...)
	settings.Outdated = settings.Gone() // The user sees the variables beside the warning.
	scope := a.scope(in, func(string) procedure.Settings { return settings })
	run := advice.Run(playbook, in.Set...)
	run.Limit, run.BreakLock = in.Limit, a.BreakLock
	command, purpose := scope.ForUser().Again(run), display.Message("to run with those steps")
	if playbook == "rollback" {
		command = a.sameRollback(scope).WithSettings(advice.Settings(settings))
		purpose = display.Message("to have those steps, roll back with this command instead; they only run where files are restored")
	}
	isLeftOut := func(file procedure.File) bool {
		return !slices.Contains(settings.Paths(), file.Path) && !(procedure.Procedure{Files: a.SiteFiles()}).Has(file)
	}
	if a.Origin.Resumes != "" || slices.ContainsFunc(lacking, isLeftOut) {
		return advice.Manual(display.Message("no command does this work with all of those steps; " +
			"to give them to every new run, move them to hook points in an overlay"))
	}
	if in.Fleet != "" { // A command for this cluster alone would bypass the waves.
		missing := settings.Without(slices.Concat(in.Set, settingsOf(in).Paths())...)
		missing.Exchange = ""
		arguments := advice.Run(missing.Copy).WithSettings(advice.Settings(missing)).Arguments()[1:]
		return advice.Manual(display.Message("to have those steps, add this to the command of the rollout: %s", string(advice.Join(arguments...))))
	}
	return command.After(purpose)
}

// sameRollback returns the command of the present rollback. It names the inventory, which may have moved since the run,
// or come from standard input.
func (a Adviser) sameRollback(scope advice.Scope) advice.Advice {
	command := scope.ForUser().Complete(advice.Rollback(a.Origin.Undoes))
	inventories := engine.HostChoice{MoreInventories: a.Typed.MoreInventories}.Flags(a.Typed.Inventory)
	command.Flags = advice.Join(append(inventories, command.Flags.List()...)...)
	command.Limit = a.Origin.Invocation.Limit
	return command
}

// advisedSettings returns the settings with which a playbook is advised: those of the cluster's procedures, and those of
// this run. The run's own playbook is advised as it was typed, unless that lacks gates or hooks.
func (a Adviser) advisedSettings(playbook string, record procedure.Record, in *engine.Invocation) procedure.Settings {
	typed := a.typedSettings(playbook, in)
	isComplete := playbook == in.Identity() && len(a.lacking(record)) == 0
	if isComplete || !isBuiltIn(playbook) || !procedure.HasProcedure(playbook) {
		return typed
	}
	return a.followed(playbook, record, typed)
}

// followed returns the settings of the procedures behind a playbook, together with those that were typed now. The overlays
// of an inventory become flags if the present inventory is another one, or if they are wanted.
func (a Adviser) followed(playbook string, record procedure.Record, typed procedure.Settings, wanted ...procedure.File) procedure.Settings {
	isTyped := func(file procedure.File) bool {
		return slices.ContainsFunc(typed.Paths(), func(path string) bool { return procedure.Absolute(path) == file.Path })
	}
	isLeftOut := func(file procedure.File) bool { return file.Inventory == "" && !isTyped(file) }
	present := procedure.Procedure{Files: slices.DeleteFunc(slices.Clone(a.SiteFiles()), isLeftOut)}
	var earlier procedure.Settings
	var replaced []string // The present command has these files under other names, or through its inventory.
	for _, p := range record.Behind(playbook) {
		for _, file := range p.Files {
			isWanted := file.Inventory != a.Origin.Invocation.Inventory || procedure.Procedure{Files: wanted}.Has(file)
			switch {
			case isTyped(file), file.Path == p.Copy:
			case present.Has(file):
				replaced = append(replaced, file.Path)
			case file.Inventory != "" && isWanted:
				p.Settings = procedure.Settings{Overlays: []string{file.Path}}.With(p.Settings)
			}
		}
		earlier = earlier.With(a.fitted(playbook, p))
	}
	if typed.Copy != "" {
		replaced = append(replaced, earlier.Copy)
	}
	return earlier.Without(replaced...).For(playbook).With(typed)
}
