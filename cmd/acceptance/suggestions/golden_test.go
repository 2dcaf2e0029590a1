//go:build full

package suggestions_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// typed has the flags that the commands below share.
var typed = strings.NewReplacer(
	"HOSTS", "-i inventory.yaml --masters masters --ansible-config none",
	"LOGIN", "--sudo-password-file sudo --age-identity age --ssh-config 'ssh config' --accept-new --forks 3 --run-dir runs",
	"SETTINGS", "-f site.yaml --vars vars.yaml --set keep_for=30d",
	"REPORTS", "--sign-key key --notify notify.yaml --metrics metrics.prom",
	"CHANGES", "--exchange keys --cluster prod --copy-checkpoint --break-lock --progress plain --yes",
)

// scenes have commands that follow each other. "break" and "mend" decide whether the site's hook fails on m2, and
// "lose" removes a certificate. "kill" is a run that dies during the step tell. RUN is the last run that was named.
var scenes = map[string][]string{
	"renewal": {
		"status --run-dir runs",
		"check HOSTS LOGIN SETTINGS --limit '!m3' --warn 40d --set 'add_sans=[a.example]' --set db_password=hunter2 --sort ends",
		"plan HOSTS LOGIN SETTINGS --limit m1 --exchange keys --set force=true --set db_password=hunter2 --diff --run-queries",
		"plan HOSTS LOGIN SETTINGS --limit m1 --exchange keys --out plan.json",
		"run HOSTS LOGIN SETTINGS REPORTS --limit m1 --exchange keys --cluster prod",
		"break",
		"run HOSTS LOGIN SETTINGS REPORTS CHANGES --limit '!m3' --set force=true",
		"status --run-dir runs",
		"rollback LOGIN REPORTS",
		"mend",
		"run HOSTS LOGIN SETTINGS REPORTS CHANGES",
		"status --run-dir runs",
		"prune HOSTS LOGIN REPORTS --plan --set keep_backups=1",
		"plan HOSTS LOGIN --set force=true --set validity=90d",
		"run HOSTS LOGIN REPORTS CHANGES --limit m1 --set force=true --set 'names=[front-proxy-client]'",
		"status --run-dir runs",
	},
	"repair": {
		"lose",
		"check HOSTS LOGIN SETTINGS",
		"fleet check fleet.yaml LOGIN",
		"repair HOSTS LOGIN SETTINGS REPORTS CHANGES --dry-run",
		"break",
		"repair HOSTS LOGIN SETTINGS REPORTS CHANGES",
		"status --run-dir runs",
	},
	"commands": {
		"run commands.yaml HOSTS LOGIN REPORTS CHANGES",
		"rollback RUN LOGIN REPORTS CHANGES --limit m1 --set health_gate=false",
		"status --run-dir runs",
		"kill commands.yaml HOSTS LOGIN REPORTS CHANGES",
		"resume LOGIN REPORTS CHANGES",
		"run HOSTS LOGIN REPORTS --yes",
		"ping inventory.yaml",
		"check inventory.yaml",
	},
	"fleet": {
		"fleet check fleet.yaml LOGIN --limit prod --warn 40d --metrics metrics.prom --all",
		"fleet plan fleet.yaml LOGIN SETTINGS --limit prod --exchange keys --set db_password=hunter2",
		"fleet run fleet.yaml LOGIN SETTINGS REPORTS --limit prod --exchange keys",
		"fleet run fleet.yaml rollback LOGIN SETTINGS REPORTS --limit prod --yes",
		"break",
		"fleet run fleet.yaml LOGIN SETTINGS REPORTS --limit prod --exchange keys --restart --yes",
		"fleet status fleet.yaml --run-dir runs --limit prod",
		"fleet plan fleet.yaml LOGIN --limit prod",
		"fleet rollback fleet.yaml LOGIN REPORTS --limit prod --set health_gate=false --exchange keys --plan",
		"status --run-dir runs",
	},
}

var suggestion = regexp.MustCompile(`'certbook [a-z].*'|certbook [a-z].*`)

// TestSuggestedCommands compares each command that Certbook suggests with testdata/suggestions.txt.
// CERTBOOK_UPDATE=1 writes that file.
func TestSuggestedCommands(t *testing.T) {
	names := []string{"renewal", "repair", "commands", "fleet"}
	texts := make([]string, len(names))
	isComplete := t.Run("scenes", func(t *testing.T) {
		for i, name := range names {
			t.Run(name, func(t *testing.T) { texts[i] = "# " + name + "\n" + play(newSite(t), scenes[name]) })
		}
	})
	require.True(t, isComplete)
	const golden = "testdata/suggestions.txt"
	got := strings.Join(texts, "\n")
	if os.Getenv("CERTBOOK_UPDATE") != "" {
		require.NoError(t, os.WriteFile(golden, []byte(got), 0o600))
	}
	want, err := os.ReadFile(golden)
	require.NoError(t, err)
	require.Equal(t, string(want), got)
}

// play returns each command of a scene, followed by those that it suggests.
func play(s site, scene []string) string {
	s.writeFilesOfFlags()
	var text strings.Builder
	lastRun := ""
	for _, line := range scene {
		text.WriteString("$ " + line + "\n")
		switch verb, rest, _ := strings.Cut(typed.Replace(line), " "); verb {
		case "kill":
			p := s.prepare("kill 'step-changed m1/tell' run " + rest)
			p.Path, p.Args[0] = p.Path+"-cut", "certbook-cut"
			p.Starts(s.T)
			p.Ends(s.T)
		case "break":
			s.write("m2.broken", "")
		case "mend":
			require.NoError(s, os.Remove(filepath.Join(s.Dir, "m2.broken")))
		case "lose":
			require.NoError(s, os.Remove(s.PKI("m2", "front-proxy-client.crt")))
		default:
			said := s.onTerminal(2000, verb+" "+strings.Replace(rest, "RUN", lastRun, 1))
			if _, log, hasLog := strings.Cut(said, "audit log: "); hasLog {
				lastRun = runID.FindString(log)
			}
			said = runID.ReplaceAllString(strings.ReplaceAll(said, s.Dir, "/site"), "RUN")
			for _, command := range slices.Compact(suggestion.FindAllString(said, -1)) {
				text.WriteString("    " + command + "\n")
			}
		}
	}
	return text.String()
}

func (s site) writeFilesOfFlags() {
	key, _ := clitest.SignKey(s.T, "")
	for name, source := range map[string]string{"key": key, "age": clitest.KeyFile(s.T)} {
		s.write(name, nodetest.Text(s.T, source))
	}
	s.write("sudo", "secret\n")
	s.write("ssh config", "")
	s.write("vars.yaml", "keep_backups: 5\n")
	s.write("notify.yaml", "{version: 1, channels: [{command: [/bin/true]}]}")
	s.write("fleet.yaml", "{version: 1, name: all, retries: 0, clusters: [{name: prod, inventory: inventory.yaml}]}")
	s.write("site.yaml", `{version: 1, name: site, vars: {db_password: none}, insert: [{at: after_host, steps: [{id: smoke, action: run-command,
  on: controller, with: {argv: [test, '!', -e, '`+s.Dir+`/${host.name}.broken'], env: ['DB=${vars.db_password}'], harmless: true}}]}]}`)
	s.write("commands.yaml", `{version: 1, name: commands, plays: [{name: a, hosts: m1, steps: [
  {id: tell, action: run-command, with: {argv: ['true']}}, {id: fail, action: assert, with: {that: false}}]}]}`)
}
