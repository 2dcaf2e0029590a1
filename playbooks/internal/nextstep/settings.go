package nextstep

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/internal/procedure"
	"certbook/playbooks"
	"certbook/playbooks/internal/documents"
	"certbook/schema"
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

// fitted returns what a playbook takes of the settings of a procedure. Its own playbook takes all of them.
func (a Adviser) fitted(playbook string, p procedure.Procedure) procedure.Settings {
	if playbook == p.Playbook {
		return p.Settings
	}
	p.Copy = ""
	p.Set = advice.LastingFor(p.Playbook, p.Set, advice.ForCluster, advice.ForWork, advice.Permission)
	if len(p.Gone()) > 0 && len(p.Files) > 0 { // Nobody can tell what would fit.
		return p.Settings
	}
	inherited := a.inheritedSettings(playbook, p.Settings)
	inherited.Outdated = p.Outdated
	return inherited
}

func isBuiltIn(playbook string) bool { return slices.Contains(playbooks.Names(), playbook) }

func fitsOtherPlaybooks(file string) bool { return !hasNothingForOtherPlaybooks(file) }

// inheritedSettings returns as many settings of a run as another playbook can use, be it only in part.
func (a Adviser) inheritedSettings(playbook string, all procedure.Settings) procedure.Settings {
	shared := sharedSettings(playbook, all)
	mayReadMore := len(a.InventoryOverlays) > 0 && len(all.Set) > len(shared.Set)
	if len(all.Overlays)+len(all.Vars) == len(shared.Overlays)+len(shared.Vars) && !mayReadMore {
		return shared
	}
	withFiles := func(overlays, vars []string) procedure.Settings {
		used := documents.UsedByOverlays(playbook, slices.Concat(a.InventoryOverlays, overlays), all.Set)
		isUnused := func(assignment string) bool {
			name, _, _ := strings.Cut(assignment, "=")
			return used[name].Node == nil && !slices.Contains(shared.Set, assignment)
		}
		return procedure.Settings{Overlays: overlays, Vars: vars, Set: slices.DeleteFunc(slices.Clone(all.Set), isUnused), Exchange: all.Exchange}
	}
	// The files are first tried together, because the steps of one may need the variables of another.
	for _, files := range [][]string{all.Overlays, slices.DeleteFunc(slices.Clone(all.Overlays), hasNothingForOtherPlaybooks)} {
		if together := withFiles(files, all.Vars); a.fits(playbook, together) {
			return together
		}
	}
	var overlays []string // One file that does not fit must not take the others with it.
	for _, file := range all.Overlays {
		more := append(slices.Clip(overlays), file)
		if slices.Contains(shared.Overlays, file) || a.fits(playbook, withFiles(more, shared.Vars)) {
			overlays = more
		}
	}
	if withVars := withFiles(overlays, all.Vars); a.fits(playbook, withVars) {
		return withVars
	}
	return withFiles(overlays, shared.Vars)
}

// hasNothingForOtherPlaybooks reports whether an overlay has neither variables nor steps at places.
func hasNothingForOtherPlaybooks(file string) bool {
	overlay, err := documents.ReadOverlay(file)
	return err == nil && len(overlay.Vars) == 0 && len(overlay.ForPlaces(nil).Insert) == 0
}

// fits reports whether a shipped playbook compiles with some settings. A step at a place may read a step or
// a variable that only another playbook has.
func (a Adviser) fits(playbook string, settings procedure.Settings) bool {
	return isBuiltIn(playbook) && a.Load(playbook, advice.Settings(settings)) != nil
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

// sharedSettings returns those settings of another playbook that a shipped one can use for certain. An overlay
// that has steps is left out.
func sharedSettings(playbook string, other procedure.Settings) procedure.Settings {
	if !isBuiltIn(playbook) {
		return procedure.Settings{}
	}
	book, err := documents.ReadPlaybook(playbook)
	if err != nil {
		return procedure.Settings{}
	}
	shared := procedure.Settings{Exchange: other.Exchange}
	for _, file := range other.Overlays {
		if overlay, err := documents.ReadOverlay(file); err == nil && setsOnlyShippedVariables(overlay) {
			shared.Overlays = append(shared.Overlays, file)
		}
	}
	for _, file := range other.Vars {
		if overlay, err := documents.ReadVars(file); err == nil && setsOnlyShippedVariables(overlay) {
			shared.Vars = append(shared.Vars, file)
		}
	}
	for _, assignment := range other.Set {
		name, _, _ := strings.Cut(assignment, "=")
		if _, declared := book.Vars[name]; declared {
			shared.Set = append(shared.Set, assignment)
		}
	}
	return shared
}

// setsOnlyShippedVariables reports whether an overlay fits every shipped playbook.
func setsOnlyShippedVariables(overlay *schema.Overlay) bool {
	changesSteps := len(overlay.Plays)+len(overlay.Steps)+len(overlay.Insert) > 0
	isForeign := func(name string) bool { return !playbooks.Declares(name) }
	return !changesSteps && !slices.ContainsFunc(slices.Collect(maps.Keys(overlay.Vars)), isForeign)
}
