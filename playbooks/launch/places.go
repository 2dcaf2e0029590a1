package launch

import (
	"fmt"
	"slices"

	"certbook/schema"
	"certbook/schema/display"
)

// usesPlaces reports whether an overlay inserts steps at a place.
func (l *loaded) usesPlaces() bool {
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

// describePart says that a playbook takes only a part of an overlay of the inventory, or returns "" if that is all
// of it. It only suggests -f if the playbook has the steps that the overlay names.
func describePart(file, playbook string, book *schema.Playbook, whole, part *schema.Overlay) string {
	_, unfit := book.With(whole)
	switch {
	case len(whole.Plays)+len(whole.Steps)+len(whole.Insert) == len(part.Steps)+len(part.Insert):
		return ""
	case len(part.Insert) > 0:
		return display.Message("%s names steps of another playbook, so %s takes only its variables and its steps at places", file, playbook)
	case unfit != nil:
		return display.Message("%s names steps of another playbook, so %s takes only its variables", file, playbook)
	}
	return display.Message("%s is for another playbook, so %s takes only its variables; to apply all of it, add -f %[1]s", file, playbook)
}

// dropUnfitPlaces leaves out the inventory's steps at places if the playbook rollback cannot be compiled with
// them. They may read a variable or a step of another playbook, and that must not prevent a rollback.
func (j *Job) dropUnfitPlaces() {
	if len(textsAtPlaces(j.docs.site)) == 0 {
		return
	}
	_, unfit := j.Compile()
	if unfit == nil {
		return
	}
	all := j.docs.site
	j.docs.site = nil
	for i, overlay := range all {
		if part := overlay.ForPlaces(all[:i]); len(part.Insert)+len(part.Steps) == len(overlay.Insert)+len(overlay.Steps)+len(overlay.Plays) {
			vars := usedBy(textsOf(j.docs.playbook), overlay.Vars)
			overlay = &schema.Overlay{Name: overlay.Name, Source: overlay.Source, Vars: vars}
		}
		j.docs.site = append(j.docs.site, overlay)
	}
	if _, err := j.Compile(); err != nil { // The places were not the reason.
		j.docs.site = all
		return
	}
	text := display.Message("the steps at places do not fit the playbook rollback, and are left out: %s", display.Text(unfit.Error()))
	j.cluster.noticeOnce("warning: " + text)
}
