package documents

import (
	"fmt"
	"slices"

	"certbook/schema"
	"certbook/schema/display"
)

// usesPlaces reports whether an overlay inserts steps at a place.
func (l *Loaded) usesPlaces() bool {
	return len(textsAtPlaces(slices.Concat(l.site, l.overlays))) > 0
}

// textsAtPlaces returns the expressions and arguments of the steps that overlays have at places.
func textsAtPlaces(overlays []*schema.Overlay) []string {
	var texts []string
	add := func(when *schema.Text, with schema.Arguments, each *schema.Items, retry *schema.Retry) {
		texts = append(texts, fmt.Sprint(when, with, each))
		if retry != nil {
			texts = append(texts, fmt.Sprint(retry.Until))
		}
	}
	for i, overlay := range overlays {
		part := overlay.ForPlaces(overlays[:i])
		for _, in := range part.Insert {
			for _, step := range in.Steps {
				add(step.When, step.With, step.Each, step.Retry)
			}
		}
		for _, patch := range part.Steps {
			add(patch.When.To, patch.With, patch.Each.To, patch.Retry.To)
		}
	}
	return texts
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

// UsedByOverlays returns the variables of some assignments that a playbook uses because of overlays.
func UsedByOverlays(playbook string, files, assignments []string) map[string]schema.Value {
	book, err := ReadPlaybook(playbook)
	if err != nil {
		return nil
	}
	var overlays []*schema.Overlay
	var texts []string
	for _, file := range files {
		overlay, err := ReadOverlay(file)
		if err != nil {
			continue
		}
		overlays = append(overlays, overlay)
		if whole, err := book.With(overlay); err == nil {
			book = whole
			texts = append(texts, string(overlay.Source.Data))
		}
	}
	set, _ := schema.ParseSet(assignments) // A run was loaded with these values.
	return usedBy(append(texts, textsAtPlaces(overlays)...), set)
}
