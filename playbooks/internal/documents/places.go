package documents

import (
	"slices"

	"certbook/schema"
	"certbook/schema/display"
)

// usesPlaces reports whether an overlay inserts steps at a place.
func (l *Loaded) usesPlaces() bool {
	return len(writtenAtPlaces(slices.Concat(l.site, l.overlays))) > 0
}

// writtenAtPlaces returns the steps that overlays have at places, and a step for each change to one of these. That step
// has only what the change sets.
func writtenAtPlaces(overlays []*schema.Overlay) (steps []schema.Step) {
	for i, overlay := range overlays {
		part := overlay.ForPlaces(overlays[:i])
		for _, in := range part.Insert {
			steps = append(steps, in.Steps...)
		}
		for _, patch := range part.Steps {
			steps = append(steps, schema.Step{When: patch.When.To, With: patch.With, Each: patch.Each.To, Retry: patch.Retry.To})
		}
	}
	return steps
}

// variablesAtPlaces returns the variables that the steps of overlays at places read.
func variablesAtPlaces(overlays []*schema.Overlay) []string {
	return variablesOfSteps(writtenAtPlaces(overlays))
}

// describePart says that a playbook takes only a part of an overlay, or returns "" if that is all
// of it. It only suggests -f if the playbook has the steps that the overlay names.
func describePart(file, playbook string, book *schema.Playbook, whole, part *schema.Overlay) string {
	_, unfit := book.With(whole)
	switch {
	case len(whole.Plays)+len(whole.Steps)+len(whole.Insert) == len(part.Steps)+len(part.Insert):
		return ""
	case len(part.Insert) > 0:
		return display.Message("%s names steps of another playbook, so %s takes only its variables and its hooks", file,
			playbook)
	case unfit != nil:
		return display.Message("%s names steps of another playbook, so %s takes only its variables", file, playbook)
	}
	return display.Message("%s is for another playbook, so %s takes only its variables; to apply all of it, add -f %[1]s", file, playbook)
}
