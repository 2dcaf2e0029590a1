package cli

import (
	"slices"
	"strings"
)

// fixCommand returns the command line that rolls fix, a playbook with its flags, out to some clusters. It keeps the
// flags for reaching them, but no overlays and variables, which were given for another playbook.
func (j *fleetJob) fixCommand(fix, clusters []string) string {
	file := j.file
	if j.forTimer { // The reader of a timer's message is in another directory.
		file = j.Fleet.File
	}
	return fleetCommandLine([]string{"run", file}, slices.Concat(
		fix,
		[]string{"--limit", strings.Join(clusters, ",")},
		j.givenFlags(asGiven, "run-dir", "age-identity", "sudo-password-file", "ssh-config", "sign-key"),
	))
}
