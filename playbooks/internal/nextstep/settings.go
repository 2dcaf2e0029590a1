package nextstep

import (
	"path/filepath"
	"slices"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/internal/procedure"
	"certbook/playbooks"
	"certbook/playbooks/internal/documents"
	"certbook/schema/advice"
)

// This file decides which overlays and variables of a run go into the command for another playbook.

// typedSettings returns what a playbook takes of the settings that a run was given. Those of a prune or a rollback were
// meant for that command alone.
func (a Adviser) typedSettings(playbook string, in *engine.Invocation) procedure.Settings {
	own := procedure.Procedure{Playbook: in.Identity(), Settings: settingsOf(in)}
	switch {
	case playbook != own.Playbook && playbook != advice.CheckOnly && (in.BasedOn == "prune" || in.BasedOn == "rollback"):
		return procedure.Settings{}
	case playbook == own.Playbook && len(in.SiteOverlays) > 0 && a.Load(playbook, advice.Settings(own.Settings)) == nil:
		own.Settings = own.Without(slices.DeleteFunc(slices.Clone(in.SiteOverlays), fitsOtherPlaybooks)...)
	}
	return a.fitted(playbook, own)
}

// fitted returns what a playbook takes of the settings of a procedure. Its own playbook takes all of them, and another
// built-in one as many files as it compiles with. A hook may read a step or a variable that only one playbook has.
func (a Adviser) fitted(playbook string, p procedure.Procedure) procedure.Settings {
	if playbook == p.Playbook {
		return p.Settings
	}
	if !isBuiltIn(playbook) {
		return procedure.Settings{}
	}
	p.Copy = ""
	p.Set = advice.LastingFor(p.Playbook, p.Set, advice.ForCluster, advice.ForWork, advice.Permission)
	without := func(files []string) procedure.Settings { return a.withUsedVariables(playbook, p.Without(files...)) }
	fitsWithout := func(files []string) bool { return a.Load(playbook, advice.Settings(without(files))) != nil }

	// The files are first tried together, because the steps of one may need the variables of another.
	if len(p.Paths()) == 0 || fitsWithout(nil) {
		return without(nil)
	}
	useless := slices.DeleteFunc(slices.Clone(p.Overlays), fitsOtherPlaybooks)
	unfit := p.Paths()
	if fitsWithout(useless) || !fitsWithout(unfit) { // Then the other files are not the problem.
		return without(useless)
	}
	for _, file := range p.Paths() { // One file that does not fit must not take the others with it.
		if fewer := slices.DeleteFunc(slices.Clone(unfit), func(other string) bool { return other == file }); fitsWithout(fewer) {
			unfit = fewer
		}
	}
	return without(unfit)
}

// withUsedVariables returns the settings with only those assignments that a built-in playbook or its overlays use.
func (a Adviser) withUsedVariables(playbook string, s procedure.Settings) procedure.Settings {
	s.Set = slices.DeleteFunc(slices.Clone(s.Set), func(assignment string) bool {
		book, _ := documents.ReadPlaybook(playbook) // The built-in ones are valid.
		name := procedure.NameIn(assignment)
		_, isDeclared := book.Vars[name]
		return !isDeclared && documents.UsedByOverlays(playbook, slices.Concat(a.InventoryOverlays, s.Overlays), s.Set)[name].Node == nil
	})
	return s
}

func isBuiltIn(playbook string) bool { return slices.Contains(playbooks.Names(), playbook) }

// fitsOtherPlaybooks reports whether an overlay has variables, or steps at hook points.
func fitsOtherPlaybooks(file string) bool {
	overlay, err := documents.ReadOverlay(file)
	return err != nil || len(overlay.Vars)+len(overlay.ForPlaces(nil).Insert) > 0
}

// DefaultExchange is the default of --exchange, which an advised command does not have to name.
const DefaultExchange = "certbook-exchange"

// settingsOf returns the settings of an invocation, without the default of --exchange.
func settingsOf(in *engine.Invocation) procedure.Settings {
	settings := procedure.Settings(status.ScopeOf(in).Settings(in.Identity()))
	if filepath.Base(in.Exchange) != DefaultExchange {
		settings.Exchange = in.Exchange
	}
	return settings
}
