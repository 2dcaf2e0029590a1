package cli

import (
	"cmp"
	"slices"
	"strings"

	"certbook/cmd/internal/fleet"
	fleetview "certbook/cmd/internal/fleet/view"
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
	settings, isKnown := j.Procedure(fix[0], clusters)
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
	settings, isKnown := j.Procedure(advice.Renew, due)
	if !isKnown {
		doc.RunInWords = unknownRollout(advice.Renew)
		return
	}
	renewal := *j
	renewal.playbook = cmp.Or(settings.Copy, j.playbook)
	settings.Set = append(settings.Set, set...)
	doc.RunCommand = strings.TrimSpace(renewal.runCommand(asGiven) + " " + string(advice.Advice{}.WithSettings(settings).Flags))
}

func unknownRollout(playbook string) string {
	return display.Message("roll out %s with your own playbook, overlays and variables; no command is shown, "+
		"because those of the last runs differ between the clusters, or may no longer be right", playbook)
}
