package cli

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"certbook/cmd/internal/fleet"
	fleetview "certbook/cmd/internal/fleet/view"
	"certbook/internal/procedure"
	"certbook/playbooks/launch"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// fixCommand returns the command line that rolls fix, a playbook with its flags, out to some clusters. It follows their
// procedure, and keeps the flags for reaching them.
func (j *fleetJob) fixCommand(fix, clusters []string) string {
	file := j.file
	if j.forTimer { // The reader of a timer's message is in another directory.
		file = j.Fleet.File
	}
	settings, _, isKnown := j.Procedure(fix[0], clusters)
	if !isKnown {
		return unknownRollout(strings.Join(fix, " "))
	}
	return fleetCommandLine([]string{"run", file, cmp.Or(settings.Copy, fix[0])}, slices.Concat(
		advice.Advice{}.WithSettings(settings).Flags.List(),
		fix[1:],
		[]string{"--limit", strings.Join(clusters, ",")},
		j.givenFlags(asGiven, "run-dir", "age-identity", "sudo-password-file", "ssh-config", "sign-key"),
	))
}

// adviseRenewal gives the result of a check or of the status the command that renews the due clusters as the last rollout
// did, with some more variables.
func (j *fleetJob) adviseRenewal(doc *fleetview.FleetDocument, set ...string) {
	var due []string
	for _, c := range doc.Clusters {
		if c.State == string(fleet.Due) {
			due = append(due, c.Name)
		}
	}
	settings, unused, isKnown := j.Procedure(advice.Renew, due)
	if !isKnown {
		doc.RunInWords = unknownRollout(advice.Renew)
		return
	}
	settings.Set = append(settings.Set, set...)
	doc.RunCommand = j.rolloutWith(settings)
	if len(unused) > 0 {
		doc.RunNote = display.Message("note: %s", display.Message("the last renewal also had %s; if every renewal needs that, "+
			"put it under vars: or overlays: in the inventory", display.Names(unused, 0)))
	}
}

// rolloutWithSteps says how to roll the playbook out with the gates and hooks that this command lacks.
func (j *fleetJob) rolloutWithSteps(lacks fleetview.Lacks) string {
	book, err := launch.ReadPlaybook(j.playbook)
	if err != nil {
		return unknownRollout(j.playbook)
	}
	settings, _, isKnown := j.Procedure(book.BasedOn.Value, slices.Concat(slices.Collect(maps.Values(lacks))...))
	if !isKnown || procedure.Settings(settings).IsEmpty() {
		return unknownRollout(j.playbook)
	}
	typed := procedure.Settings{Overlays: j.docs.Overlays, Vars: j.docs.Vars, Set: j.docs.Set}
	command := j.rolloutWith(advice.Settings(procedure.Settings(settings).With(typed)))
	return display.Message("%s: %s", display.Message("to run with those steps"), command)
}

// rolloutWith returns the command line that rolls the playbook out to the same clusters, with other settings.
func (j *fleetJob) rolloutWith(settings advice.Settings) string {
	args := []string{"run", j.file}
	if playbook := cmp.Or(settings.Copy, j.playbook); playbook != playbookName(nil) {
		args = append(args, playbook)
	}
	kept := slices.DeleteFunc(slices.Clone(rolloutFlags), isAmong("overlay", "vars", "set"))
	return fleetCommandLine(args, append(j.givenFlags(asGiven, kept...), advice.Advice{}.WithSettings(settings).Flags.List()...))
}

func unknownRollout(playbook string) string {
	return display.Message("roll out %s with your own playbook, overlays and variables; no command is shown, "+
		"because those of the last runs differ between the clusters, or may no longer be right", playbook)
}
