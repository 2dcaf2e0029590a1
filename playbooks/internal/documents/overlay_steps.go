package documents

import (
	"slices"
	"strings"

	"certbook/actions"
	"certbook/engine"
	"certbook/playbooks"
	"certbook/schema"
)

// OverlaySteps returns [engine.Runner.FromOverlay] for the steps that the user's overlays or copy add, or nil. The
// overlays that a variable of a shipped playbook turns on count as part of that playbook. An action that only
// waits or asks leaves nothing to report, and does not count.
func (l *Loaded) OverlaySteps() func(id, action string) bool {
	inserted := map[string]bool{}
	note := func(steps ...schema.Steps) {
		for _, step := range slices.Concat(steps...) {
			inserted[step.ID.Value] = true
		}
	}
	note(l.addedToCopy())
	for _, overlay := range slices.DeleteFunc(slices.Concat(l.site, l.overlays), isShippedOverlay) {
		for _, insertion := range overlay.Insert {
			note(insertion.Steps)
			for _, play := range insertion.Plays {
				note(play.Steps, play.Finally)
			}
		}
	}
	if len(inserted) == 0 {
		return nil
	}
	registry := actions.Registry(actions.Context{})
	return func(id, action string) bool {
		id, _, _ = strings.Cut(id, " (")       // The step for an item of each has the item in parentheses.
		id = id[strings.LastIndex(id, ".")+1:] // A step at a place may have its play in front, as in trust.drain.
		return inserted[id] && registry[action].Effect != engine.Waits
	}
}

func isShippedOverlay(overlay *schema.Overlay) bool {
	return slices.ContainsFunc(playbooks.Optional(), func(name string) bool {
		src, err := playbooks.OptionalSource(name)
		return err == nil && overlay.Source != nil && src.Name == overlay.Source.Name
	})
}
