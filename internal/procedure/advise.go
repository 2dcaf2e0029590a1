package procedure

import (
	"slices"
	"strings"

	"certbook/internal/setflag"
)

// This file decides what an advised command takes from older runs. That may only make it more careful.

// Today is what holds for a command now, whatever is remembered.
type Today struct {
	Disk      Disk
	Inventory string
	Fleet     []string  // A fleet gives the cluster these overlays. They count like those of the inventory.
	Variables Variables // The inventory also has these, outside of its own file. Only their names matter.

	// Fit returns what a playbook can use of the procedure of another one.
	Fit func(playbook string, other Procedure) Settings
}

// Advise returns the settings with which a playbook is advised: those that were typed, and the site's own steps from
// older runs. What a person has to review first is in Outdated. r must be [Record.SeenFrom] today's inventory.
func (r Record) Advise(playbook string, typed Settings, today Today) Settings {
	advised := r.completed(playbook, typed, today)
	if playbook == "recover" { // Nothing may hold up a recovery, so its command is always shown.
		return today.dropping(advised, advised.Outdated...)
	}
	advised.Outdated = append(advised.Outdated, r.displacedBy(typed, playbook, today)...)
	return advised
}

// completed returns what was typed together with the site's own steps, and with the overlays of its fleet.
func (r Record) completed(playbook string, typed Settings, today Today) Settings {
	advised := typed
	for _, p := range slices.Backward(r.Behind(playbook)) {
		p.Settings = today.take(p, advised, playbook)
		if p.Playbook != playbook {
			p.Copy = ""
			p.Settings = today.Fit(playbook, p)
		}
		advised = today.hidingTickets(p).With(advised)
	}
	ofFleet := today.Fit(playbook, Procedure{Settings: Settings{Overlays: except(today.Fleet, today.Disk.lacks)}})
	return ofFleet.With(advised)
}

// displacedBy returns the remembered files that a command only lacks because a typed file uses one of their step ids.
// The run would be warned about them, and no command can have both, so a person has to choose.
func (r Record) displacedBy(typed Settings, playbook string, today Today) []string {
	lacking := r.Lacking(Procedure{Playbook: playbook, Files: mapped(typed.Paths(), today.Disk.file)}, today.Disk)
	fitting := typed.Restoring(lacking, today.Disk)
	if slices.Equal(fitting.Paths(), typed.Paths()) {
		return nil
	}
	restored := only(pathsOf(lacking), among(r.completed(playbook, fitting, today).Paths()))
	return without(restored, r.completed(playbook, typed, today).Paths()...)
}

// Unused returns what the last renewal had besides that which is advised now. It names no ticket.
func (r Record) Unused(typed Settings, today Today) []string {
	p, _ := r.Of("renew")
	advised := r.Advise(p.Playbook, typed, today)
	overlays, vars := today.permanent()
	files := without(p.Paths(), slices.Concat(overlays, p.OverlaysOfFleet(), mapped(advised.Paths(), Absolute))...)
	given := merged(vars, Assigned(advised.Set...))
	set := except(without(p.Set, p.ForGates...), func(assignment string) bool { return given.has(NameIn(assignment)) })
	set = except(set, isAddedByRollout)
	return slices.Concat(
		except(files, today.Disk.lacks),
		mapped(only(files, today.Disk.lacks), func(file string) string { return file + " (not found)" }),
		mapped(set, func(assignment string) string { return "--set " + assignment }),
	)
}

// UnfitForTimer returns what no timer may repeat of an advised renewal. A ticket would pass or hold back every run.
func (r Record) UnfitForTimer(advised Settings) []string {
	renewal, _ := r.Of("renew")
	mayBeTicket := func(assignment string) bool { return renewal.FromLog || slices.Contains(renewal.ForGates, assignment) }
	return append(only(without(advised.Set, advised.Outdated...), mayBeTicket), advised.Outdated...)
}

// Common returns the settings of one rollout for clusters that are each advised with their own. It is false if they
// differ, or if a person has to review some.
func Common(advised []Settings) (all Settings, isKnown bool) {
	for _, settings := range advised {
		settings.Set = except(settings.Set, isAddedByRollout)
		all = all.With(settings)
	}
	differs := func(s Settings) bool {
		others := except(without(s.Set, all.Set...), isAddedByRollout)
		return !slices.Equal(s.Paths(), all.Paths()) || len(others)+len(s.Outdated) > 0
	}
	all.Exchange = "" // Each cluster has its own directories for an exchange.
	return all, !slices.ContainsFunc(advised, differs)
}

// isAddedByRollout reports whether an assignment is the quoted directory for CSRs that a rollout gives each cluster.
func isAddedByRollout(assignment string) bool { return strings.HasPrefix(assignment, `exchange="`) }

// permanent returns the overlays and the variables that every command has.
func (t Today) permanent() (overlays []string, vars Variables) {
	overlays, vars = t.Disk.inventory(t.Inventory)
	overlays = append(overlays, t.Fleet...)
	docs := t.Disk.documents(overlays)
	chosen := mapped(docs, func(d document) Variables { // What an overlay sets for its own steps is only a default.
		return d.Vars.except(readBy([]document{d}))
	})
	return overlays, merged(append(chosen, vars, t.Variables)...)
}

// take returns what a command for a playbook takes of a procedure, if it has some newer settings already.
func (t Today) take(p Procedure, newer Settings, playbook string) Settings {
	permanent, decided := t.permanent()
	always := t.Disk.documents(permanent)
	given := mapped(newer.Paths(), Absolute)
	present := append(t.Disk.documents(given), always...)

	all := t.candidates(p).Without(permanent...)
	isReplaced := func(file string) bool { return slices.ContainsFunc(present, t.Disk.document(file).clashesWith) }
	all = all.Without(only(without(all.Overlays, given...), isReplaced)...)
	if newer.Copy != "" {
		all.Copy = ""
	}
	if finishesItsWork := p.Playbook == playbook && (p.isRotating() || p.Waits); finishesItsWork {
		return t.dropping(all.With(newer))
	}

	isBuiltIn := among(slices.Concat(BuiltInVariables(p.Playbook), BuiltInVariables(playbook)))
	isBarred := func(name string) bool { return isBuiltIn(name) || decided.has(name) }
	docs := slices.Concat(present, t.Disk.documents(all.Paths()))
	isRead := readBy(docs)
	isNeeded := func(name string) bool { return isRead(name) && !isBarred(name) }
	opensPermanentGate := readBy(only(always, document.hasGate))
	mayBeTicket := readBy(only(docs, document.awaitsApproval))
	savesBackups := func(vars Variables) bool { return vars.except(decided.has).keepsBackupsLonger() }

	taken := all
	taken.Outdated = only(all.Set, func(assignment string) bool { return savesBackups(Assigned(assignment)) })
	taken.Set = append(only(all.Set, func(assignment string) bool { return isNeeded(NameIn(assignment)) }), taken.Outdated...)
	for _, file := range without(slices.Concat(all.Overlays, all.Vars), given...) {
		doc := t.Disk.document(file)
		isUnreadable := doc.Version == 0
		if slices.Contains(all.Vars, file) {
			doc, isUnreadable = t.Disk.varsFile(file), false
		}
		isDoubtful := doc.loosens(always) || doc.Vars.hasAny(opensPermanentGate)
		switch {
		case isUnreadable:
			isDoubtful = true
		case len(doc.Insert) > 0: // Its variables lose against the inventory's, but not against those of its overlays.
			isDoubtful = isDoubtful || len(doc.Vars.asks()) > 0 || doc.Vars.contradicts(variablesOf(always))
		case doc.rewritesStep(docs), savesBackups(doc.Vars):
			isDoubtful = true
		case doc.Vars.hasAny(isNeeded):
			isDoubtful = isDoubtful || doc.Vars.hasAny(isBarred) || doc.Vars.hasAny(mayBeTicket)
		default:
			taken, isDoubtful = taken.Without(file), false
		}
		if isDoubtful { // A command could be less careful with the file, and without it too.
			taken.Outdated = append(taken.Outdated, file)
		}
	}
	return taken
}

// candidates returns the settings of a procedure that still exist, with the overlays that another inventory has named.
// What the present inventory or a fleet has named is for them to name again.
func (t Today) candidates(p Procedure) Settings {
	isOfOtherInventory := func(f File) bool { return f.Inventory != "" && f.Inventory != t.Inventory }
	all := Settings{Overlays: pathsOf(only(p.Files, isOfOtherInventory))}.With(p.Settings)
	all.Outdated = nil
	return all.Without(append(only(all.Paths(), t.Disk.lacks), p.OverlaysOfFleet()...)...)
}

// dropping returns the settings without some files and assignments, and without the site's variables that nothing reads then.
func (t Today) dropping(s Settings, unwanted ...string) Settings {
	s = s.Without(unwanted...)
	permanent, _ := t.permanent()
	isRead := readBy(t.Disk.documents(append(permanent, s.Paths()...)))
	s.Set = only(s.Set, func(assignment string) bool { return isOfAnyPlaybook(NameIn(assignment)) || isRead(NameIn(assignment)) })
	return s
}

// isRotating reports whether a rotation has stages left. All of its stages are one piece of work.
func (p Procedure) isRotating() bool {
	return strings.HasPrefix(p.Playbook, "rotate-") && !p.IsFinished
}

// BeginsRotation reports whether a run of a playbook would be the first stage of a rotation.
func (r Record) BeginsRotation(playbook string) bool {
	isUnderWay := slices.ContainsFunc(r.Procedures, Procedure.isRotating)
	return strings.HasPrefix(playbook, "rotate-") && !isUnderWay
}

// hidingTickets returns the settings without the values that a gate has read for work that is finished. Like the values
// that were never stored, a person has to give them again. The arguments of a maintenance window are times and no
// tickets, so a person only has to review them.
func (t Today) hidingTickets(p Procedure) Settings {
	permanent, _ := t.permanent()
	isOfWindow := among(readByWindows(t.Disk.documents(append(permanent, p.Paths()...))))
	isUsedUp := func(assignment string) bool { return p.IsFinished && slices.Contains(p.ForGates, assignment) }
	p.Set = mapped(p.Set, func(assignment string) string {
		if isUsedUp(assignment) && !isOfWindow(NameIn(assignment)) {
			return NameIn(assignment) + "=REDACTED"
		}
		return assignment
	})
	needsReview := func(assignment string) bool { return isUsedUp(assignment) || setflag.IsRedacted(assignment) }
	p.Outdated = append(only(p.Outdated, among(append(p.Paths(), p.Set...))), only(p.Set, needsReview)...)
	return p.Settings
}
