package documents

import (
	"slices"

	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/advice"
)

// A site often has one overlay for everything: its variables, its steps at places, and its changes to a renewal.
// Another playbook takes the part of it that fits, so that the rules of the site hold there, too.

// takePart returns the part of an overlay that fits every playbook, and a notice of what is left out. The notice is ""
// if nothing is. earlier are the overlays before it, and book is the playbook with their changes.
func (l *Loaded) takePart(file schema.Text, playbook string, book *schema.Playbook, whole *schema.Overlay, earlier []*schema.Overlay) (part *schema.Overlay, notice string) {
	part = whole.ForPlaces(earlier)
	part.Vars = whole.Vars
	part.Insert = append(part.Insert, l.optionalGatesForOthers(whole)...)
	l.partial = append(l.partial, part)
	if notice = describePart(file.Path(), playbook, book, whole, part); notice != "" {
		l.omittedSteps = append(l.omittedSteps, &schema.Diagnostic{Pos: file.Pos, Message: notice})
	}
	return part, notice
}

// optionalGatesForOthers returns the optional gates of an overlay for which renew has no place, but this playbook has.
// They are meant for this playbook, although their overlay counts as one for renew.
func (l *Loaded) optionalGatesForOthers(overlay *schema.Overlay) (items []schema.Insertion) {
	if l.isRepair() {
		return nil
	}
	for _, item := range overlay.Insert {
		if !item.Optional || item.At != nil || !slices.ContainsFunc(insertedBy(item), isGate) {
			continue
		}
		renewal, _ := l.cache.readPlaybook("renew") // The shipped ones are valid.
		if canTake(l.Playbook, item) && !canTake(renewal, item) {
			items = append(items, item)
		}
	}
	return items
}

// canTake reports whether a playbook has the step or the play that an insertion names.
func canTake(book *schema.Playbook, item schema.Insertion) bool {
	item.Optional = false
	_, err := book.With(&schema.Overlay{Insert: []schema.Insertion{item}})
	return err == nil
}

// narrowOverlays replaces each overlay of -f that fits renew, but not this playbook, by the part that does. If that
// part is empty, the overlay stays as it is, and compiling reports its errors. A check takes it even then, because it
// judges the cluster by what a renewal with that overlay would do.
func (l *Loaded) narrowOverlays(r Request) {
	for i, file := range r.Overlays {
		whole := l.overlays[i]
		earlier := slices.Concat(l.site, l.overlays[:i])
		book := withFitting(l.Playbook, earlier)
		if _, err := book.With(whole); err == nil {
			continue
		}
		renewal, _ := l.cache.readPlaybook("renew") // The shipped ones are valid.
		_, unfit := withFitting(renewal, l.written[:slices.Index(l.written, whole)]).With(whole)
		if unfit != nil && r.AcceptTypos {
			l.overlays[i] = allOptional(*whole)
		}
		hasNothingElse := len(whole.Vars)+len(whole.ForPlaces(earlier).Insert) == 0 && !l.disablesInsertedStep(whole)
		if unfit != nil || hasNothingElse && l.BasedOn() != "check" {
			continue
		}
		part, notice := l.takePart(schema.Text{Value: file}, l.Playbook.Name.Value, book, whole, earlier)
		l.overlays[i] = part
		if l.BasedOn() != "check" && !r.Lint {
			r.Notice(notice)
		}
	}
}

// disablesInsertedStep reports whether an overlay turns off a step that one of the user's overlays inserts.
func (l *Loaded) disablesInsertedStep(overlay *schema.Overlay) bool {
	for _, patch := range overlay.Steps {
		isThatStep := func(step schema.Step) bool { return step.ID.Value == patch.ID.Value }
		for _, other := range l.written {
			if patch.Off.To != nil && other != overlay && slices.ContainsFunc(stepsOf(other), isThatStep) {
				return true
			}
		}
	}
	return false
}

// withFitting returns a playbook with the changes of those overlays that fit it.
func withFitting(book *schema.Playbook, overlays []*schema.Overlay) *schema.Playbook {
	for _, overlay := range overlays {
		if changed, err := book.With(overlay); err == nil {
			book = changed
		}
	}
	return book
}

// dropForeignVariables leaves the overlays that apply in part only the variables that the run uses.
func (l *Loaded) dropForeignVariables() {
	for _, part := range l.partial {
		l.foreignVars = append(l.foreignVars, part.Vars)
		part.Vars = l.usedByRun(part.Vars)
	}
}

// dropVariablesOfRuns lets a check take the flags of a run. It leaves out the variables of --set and --vars that the
// check does not use, if a built-in playbook or one of the overlays does. Any other name is still a mistake.
func (l *Loaded) dropVariablesOfRuns() {
	if l.BasedOn() != "check" {
		return
	}
	names := variablesOfSteps(l.addedSteps())
	for _, overlay := range l.written {
		names = append(names, variablesNamedIn(overlay.Source)...)
	}
	all := lastWins(lastWins(l.userVariables()...), l.set)
	usedByRuns := usedBy(names, all)

	names = variablesOfPlaybook(l.Playbook)
	book := withFitting(l.Playbook, l.allOverlays())
	names = append(names, variablesOfSteps(book.Steps())...)
	for _, placed := range book.Placed {
		if book.HasPlace(placed.At.Value) {
			names = append(names, variablesOfSteps(placed.Steps)...)
		}
	}
	usedByCheck := usedBy(names, all)
	for name := range l.set {
		_, isDeclared := l.Playbook.Vars[name]
		isOfRuns := playbooks.Declares(name) || usedByRuns[name].Node != nil || advice.LifetimeOf(name) == advice.Permission
		if isOfRuns && !isDeclared && usedByCheck[name].Node == nil {
			delete(l.set, name)
		}
	}
}
