package cli

import (
	"cmp"
	"strings"

	"certbook/cmd/internal/fleet"
	fleetview "certbook/cmd/internal/fleet/view"
	"certbook/playbooks/launch"
	"certbook/playbooks/status/procedure"
	"certbook/schema/advice"
	"certbook/schema/advice/command"
	"certbook/schema/display"
)

// adviseFixes gives the clusters the commands that roll out their fixes, and the result the other command of each choice.
func (j *fleetJob) adviseFixes(doc *fleetview.FleetDocument) {
	doc.AdviseFixes(func(fix, clusters []string) string {
		var commands []string
		for _, r := range j.Rollouts(fix[0], advice.Settings{}, clusters) {
			first := j.fixCommand(fix, r.Clusters, r.First)
			commands = append(commands, first)
			if r.FirstLabel != "" {
				doc.RunNotes = append(doc.RunNotes, display.Message("%s: %s", display.Message("to fix %s %s", display.Names(r.Clusters, 8), r.FirstLabel), first))
			}
			if r.SecondLabel != "" {
				doc.RunNotes = append(doc.RunNotes, display.Message("%s: %s", display.Message("or %s", r.SecondLabel), j.fixCommand(fix, r.Clusters, r.Second)))
			}
		}
		return strings.Join(commands, " && ")
	})
}

// fixCommand returns the command line that rolls fix, a playbook with its flags, out to some clusters. It keeps the
// flags for reaching them.
func (j *fleetJob) fixCommand(fix, clusters []string, settings advice.Settings) string {
	file := j.file
	if j.forTimer { // The reader of a timer's message is in another directory.
		file = j.Fleet.File
	}
	run := command.New("fleet", "run", file, cmp.Or(settings.Copy, fix[0])).Add(flagsOf(settings)...).Add(fix[1:]...)
	return run.With("--limit", strings.Join(clusters, ",")).Repeating(typedFlags(j.given, false), command.Always).String()
}

// adviseRenewal gives the result of a check or of the status the commands that renew the due clusters, with some more
// variables. Clusters whose old commands differ get rollouts of their own.
func (j *fleetJob) adviseRenewal(doc *fleetview.FleetDocument, set ...string) {
	for i, r := range j.Rollouts(advice.Renew, advice.Settings{}, dueIn(doc)) {
		r.First.Set, r.Second.Set = append(r.First.Set, set...), append(r.Second.Set, set...)
		if i == 0 {
			doc.RunCommand, doc.RunLabel = j.rolloutWith(r.First, r.Limit), r.FirstLabel
		} else {
			label := strings.TrimSpace(display.Message("and on %s %s", display.Names(r.Clusters, 8), r.FirstLabel))
			doc.RunOthers = append(doc.RunOthers, display.Message("%s: %s", label, j.rolloutWith(r.First, r.Limit)))
		}
		if r.SecondLabel != "" {
			doc.RunOthers = append(doc.RunOthers, display.Message("%s: %s", display.Message("or %s", r.SecondLabel), j.rolloutWith(r.Second, r.Limit)))
		}
		if r.Note != "" {
			doc.RunOthers = append(doc.RunOthers, display.Message("note: %s", r.Note))
		}
	}
}

// differences says how this command differs from the old ones of some clusters. For those that lack gates or hooks, it
// only has the command with them.
func (j *fleetJob) differences(clusters []string) (lines []string) {
	book, err := launch.ReadPlaybook(j.playbook)
	if err != nil || !procedure.HasProcedure(book.BasedOn.Value) {
		return nil
	}
	typed := advice.Settings{Overlays: j.docs.Overlays, Vars: j.docs.Vars, Set: j.docs.Set}
	if book.BasedOn.Value != j.playbook {
		typed.Copy = j.playbook
	}
	for _, r := range j.Rollouts(book.BasedOn.Value, typed, clusters) {
		old, oldLabel, todaysLabel := r.First, r.FirstLabel, r.SecondLabel
		if r.BeginsWith(book.BasedOn.Value, typed) {
			old, oldLabel, todaysLabel = r.Second, r.SecondLabel, r.FirstLabel
		}
		old.Set = append(old.Set, advice.LastingFor(book.BasedOn.Value, typed.Set, advice.ForWork, advice.Permission, advice.ForRun)...)
		old.Copy = cmp.Or(old.Copy, book.BasedOn.Value)
		switch command := j.rolloutWith(old, r.Limit); {
		case r.WithSteps != "":
			lines = append(lines, display.Message("%s: %s", r.WithSteps, command))
		case r.SecondLabel != "":
			lines = append(lines, display.Message("note: %s", display.Remedies(display.Message("there are two commands for %s", display.Names(r.Clusters, 8)),
				display.Message("this one is run %s", todaysLabel), display.Message("%s: %s", display.Message("to run %s", oldLabel), command))))
		}
	}
	return lines
}

// rolloutWith returns the command line that rolls the playbook out with other settings. Without a limit, it is for the
// same clusters as this command.
func (j *fleetJob) rolloutWith(settings advice.Settings, limit []string) string {
	run := command.New("fleet", "run", j.file)
	if playbook := cmp.Or(settings.Copy, j.playbook); playbook != playbookName(nil) {
		run = run.Add(playbook)
	}
	kept := typedFlags(j.given, false).Without("overlay", "vars", "set")
	return run.With("--limit", strings.Join(limit, ",")).Repeating(kept, command.ForWork).Add(flagsOf(settings)...).String()
}

// dueIn returns the names of the clusters that a rollout would change.
func dueIn(doc *fleetview.FleetDocument) (due []string) {
	for _, c := range doc.Clusters {
		if c.State == string(fleet.Due) {
			due = append(due, c.Name)
		}
	}
	return due
}
