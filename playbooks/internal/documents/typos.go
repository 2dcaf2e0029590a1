package documents

import (
	"slices"

	"certbook/schema"
)

// The recovery of a refused timer goes without a variable, a step or a play whose name is wrong. Every other setting of
// the site applies to it, or the documents are not loaded.

// needsAllSettings reports whether the documents are for such a recovery, and that has not begun yet.
func (l *Loaded) needsAllSettings() bool {
	return l.request.AcceptTypos && !l.request.AcceptSlips && l.BasedOn() == "recover"
}

// allOptional returns an overlay that makes those of its changes for which a playbook has the step or the play.
func allOptional(overlay schema.Overlay) *schema.Overlay {
	overlay.Plays, overlay.Steps, overlay.Insert = slices.Clone(overlay.Plays), slices.Clone(overlay.Steps), slices.Clone(overlay.Insert)
	for i := range overlay.Plays {
		overlay.Plays[i].Optional = true
	}
	for i := range overlay.Steps {
		overlay.Steps[i].Optional = true
	}
	for i := range overlay.Insert {
		if overlay.Insert[i].At == nil {
			overlay.Insert[i].Optional = true
		}
	}
	return &overlay
}

// isMistypedRecovery reports whether an overlay of the inventory has a wrong name, and is meant for the recovery.
// It is if more of its changes fit that playbook than renew.
func (l *Loaded) isMistypedRecovery(recovery *schema.Playbook, overlay *schema.Overlay) bool {
	renewal, _ := l.cache.readPlaybook("renew") // The shipped ones are valid.
	renewal, renewalErr := withFitting(renewal, l.site).With(allOptional(*overlay))
	changed, err := recovery.With(allOptional(*overlay))
	_, unfit := recovery.With(overlay)
	return unfit != nil && renewalErr == nil && err == nil && len(changed.NotApplied) < len(renewal.NotApplied)
}
