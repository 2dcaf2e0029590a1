package launch

import (
	"slices"
	"strings"

	"certbook/actions"
	"certbook/engine"
	"certbook/playbooks"
	"certbook/schema"
)

// markOverlaySteps marks the steps in a report that the user's overlays have inserted. The overlays that a variable
// of a shipped playbook turns on count as part of that playbook. An action that only waits or asks leaves
// nothing to report, and is not marked.
func (l *loaded) markOverlaySteps(rep *engine.Report) {
	inserted := map[string]bool{}
	note := func(steps ...schema.Steps) {
		for _, step := range slices.Concat(steps...) {
			inserted[step.ID.Value] = true
		}
	}
	for _, overlay := range slices.DeleteFunc(slices.Concat(l.site, l.overlays), isShippedOverlay) {
		for _, insertion := range overlay.Insert {
			note(insertion.Steps)
			for _, play := range insertion.Plays {
				note(play.Steps, play.Finally)
			}
		}
	}
	if len(inserted) == 0 {
		return
	}
	registry := actions.Registry(actions.Context{})
	for _, steps := range rep.Steps {
		for _, step := range steps {
			id, _, _ := strings.Cut(step.ID, " (") // The step for an item of each has the item in parentheses.
			id = id[strings.LastIndex(id, ".")+1:] // A step at a place may have its play in front, as in trust.drain.
			step.FromOverlay = inserted[id] && registry[step.Action].Effect != engine.Waits
		}
	}
}

func isShippedOverlay(overlay *schema.Overlay) bool {
	return slices.ContainsFunc(playbooks.Optional(), func(name string) bool {
		src, err := playbooks.OptionalSource(name)
		return err == nil && overlay.Source != nil && src.Name == overlay.Source.Name
	})
}
