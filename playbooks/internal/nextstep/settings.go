package nextstep

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/playbooks"
	"certbook/playbooks/internal/documents"
	"certbook/schema"
	"certbook/schema/advice"
)

// This file decides which overlays and variables of a run go into the command for another playbook.

// settingsFor returns the overlays and variables with which a shipped playbook is advised. The run's own playbook
// keeps all of them. A rotation, whose stages may be days apart, also gets those of its last run.
func (a Adviser) settingsFor(playbook string, in *engine.Invocation) advice.Settings {
	if playbook == in.Playbook {
		return settingsOf(in)
	}
	inherited := a.inheritedSettings(playbook, in)
	if playbook != advice.RotateCA && playbook != advice.RotateSAKey {
		return inherited
	}
	last := a.lastRunOf(playbook)
	if last == nil {
		return inherited
	}
	if both := combined(settingsOf(last), inherited); a.fits(playbook, both) {
		return both
	}
	return settingsOf(last)
}

// combined returns the settings of an earlier run together with the present ones, which win.
func combined(earlier, present advice.Settings) advice.Settings {
	nameOfVariable := func(assignment string) string {
		name, _, _ := strings.Cut(assignment, "=")
		return name
	}
	absolutePath := func(file string) string {
		absolute, _ := filepath.Abs(file) // It only fails without a working directory.
		return cmp.Or(absolute, file)
	}
	return advice.Settings{
		Overlays: appendOnce(earlier.Overlays, present.Overlays, absolutePath),
		Vars:     appendOnce(earlier.Vars, present.Vars, absolutePath),
		Set:      appendOnce(earlier.Set, present.Set, nameOfVariable),
		Exchange: cmp.Or(present.Exchange, earlier.Exchange),
	}
}

// appendOnce joins two lists. An earlier item is left out if a present one has the same key.
func appendOnce(earlier, present []string, key func(string) string) []string {
	isRepeated := func(item string) bool {
		return slices.ContainsFunc(present, func(other string) bool { return key(other) == key(item) })
	}
	return append(slices.DeleteFunc(slices.Clone(earlier), isRepeated), present...)
}

// inheritedSettings returns as many settings of a run as another playbook can use, be it only in part.
func (a Adviser) inheritedSettings(playbook string, in *engine.Invocation) advice.Settings {
	all := settingsOf(in)
	shared := sharedSettings(playbook, all)
	if len(all.Overlays)+len(all.Vars) == len(shared.Overlays)+len(shared.Vars) {
		return shared
	}
	withFiles := func(overlays, vars []string) advice.Settings {
		used := documents.UsedByOverlays(playbook, overlays, all.Set)
		isUnused := func(assignment string) bool {
			name, _, _ := strings.Cut(assignment, "=")
			return used[name].Node == nil && !slices.Contains(shared.Set, assignment)
		}
		return advice.Settings{Overlays: overlays, Vars: vars, Set: slices.DeleteFunc(slices.Clone(all.Set), isUnused), Exchange: all.Exchange}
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
func (a Adviser) fits(playbook string, settings advice.Settings) bool {
	return slices.Contains(playbooks.Names(), playbook) && a.Compiles(playbook, settings)
}

// DefaultExchange is the default of --exchange, which an advised command does not have to name.
const DefaultExchange = "certbook-exchange"

// settingsOf returns the settings of an invocation, without the default of --exchange.
func settingsOf(in *engine.Invocation) advice.Settings {
	settings := advice.Settings{Overlays: in.Overlays, Vars: in.Vars, Set: in.Set, Exchange: in.Exchange}
	if filepath.Base(in.Exchange) == DefaultExchange {
		settings.Exchange = ""
	}
	return settings
}

// lastRunOf returns how the last run of a playbook on this cluster was started, or nil. A run that has failed
// without a change does not count, since its variables may have been the reason.
func (a Adviser) lastRunOf(playbook string) *engine.Invocation {
	runs, _ := a.Runs.Runs() // 'certbook status' names logs that cannot be read
	_, keys := a.Recognize(nil, runs)
	for _, run := range slices.Backward(runs) {
		in := run.Origin.Invocation
		if keys.Has(in) && in.Playbook == playbook && run.Outcome != engine.OutcomeUnchanged {
			return in
		}
	}
	return nil
}

// sharedSettings returns those settings of another playbook that a shipped one can use for certain. An overlay
// that has steps is left out.
func sharedSettings(playbook string, other advice.Settings) advice.Settings {
	if !slices.Contains(playbooks.Names(), playbook) {
		return advice.Settings{}
	}
	book, err := documents.ReadPlaybook(playbook)
	if err != nil {
		return advice.Settings{}
	}
	shared := advice.Settings{Exchange: other.Exchange}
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
