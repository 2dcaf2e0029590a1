//go:build full

package suggestions_test

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNoteOnTheOldCommandFitsTheTerminal(t *testing.T) {
	s := newSite(t)
	s.write("staging.yaml", "{version: 1, vars: {validity: 90d}}")
	s.write("production.yaml", "{version: 1, vars: {renew_before: 60d, keep_backups: 3}}")
	s.run("run -i inventory.yaml -f staging.yaml --yes --limit m1")
	note := regexp.MustCompile(`(?s)note: this command.*?certbook run`).FindString(s.onTerminal(80, "plan -i inventory.yaml -f production.yaml"))
	require.Equal(t, `note: this command differs from that of the cluster's last run;
  this one is run without staging.yaml (sets validity), but with production.yaml
  (sets keep_backups, renew_before);
  to run as on DATE:
  certbook run`, regexp.MustCompile(`\d+ \w+ \d{4}`).ReplaceAllString(note, "DATE"))

	require.NotContains(t, s.run("install-timer --print -i inventory.yaml -f production.yaml --lang ko"), "this command differs")
}
