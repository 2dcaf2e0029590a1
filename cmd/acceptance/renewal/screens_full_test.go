//go:build full

package renewal_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
)

func TestAuditLogOfARenewalIsShort(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 10*24*time.Hour, func(string) {})
	s.Ends(0, "run", "--yes")

	_, log, _ := clitest.Certbook(t, "audit", "show", "--run-dir", s.Runs)
	require.LessOrEqual(t, strings.Count(log, "\n"), 120)
	require.NotRegexp(t, `.{161}|sh -c|crictl .* ps`, log)
	require.Equal(t, 3, strings.Count(log, "save the old version of /var/lib/kubelet/pki/kubelet.crt"))
	require.Equal(t, 3, strings.Count(log, "$ kubeadm certs renew"))

	_, log, _ = clitest.Certbook(t, "audit", "show", "-v", "--run-dir", s.Runs)
	require.Regexp(t, `crictl .* ps`, log)
	require.Equal(t, 1, strings.Count(log, "| getent passwd"), "a script that has run on each host")
}

func TestFailedScriptLeavesItsCauseOnTheScreen(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 10*24*time.Hour, func(string) {})
	overlay := t.TempDir() + "/smoke.yaml"
	nodetest.Put(t, overlay, `version: 1
insert:
  - after: verify
    steps:
      - id: smoke
        action: run-command
        with:
          argv: [sh, -c, "for try in $(seq 40); do\n  echo still waiting\ndone\necho 'no answer'\nexit 1"]
`, 0o600)
	_, first := clitest.CertbookOnTerminal(t, "run", "-i", s.Inventory, "-f", overlay, "--run-dir", s.Runs, "--yes", "--progress", "plain")
	code, second := clitest.CertbookOnTerminal(t, "resume", "--run-dir", s.Runs, "--yes", "--progress", "plain")
	require.Equal(t, 5, code)
	require.Contains(t, second, "\nm1: certificates restored; hook smoke failed and has no undo\n")

	lines := strings.Split(second, "\n")
	const rowsOfLongCommands = 4 // Each of them may take two rows.
	screen := strings.Join(lines[len(lines)-24+rowsOfLongCommands:], "\n")
	require.Regexp(t, `(?s)certbook: m1: smoke: sh \.\.\.: exit status 1.*no answer.*certbook resume \S+`, screen)

	for _, attempt := range []string{first, second} {
		id := regexp.MustCompile(`run (\S+): failed on m1`).FindStringSubmatch(attempt)
		require.NotNil(t, id)
		require.Contains(t, second, "/var/lib/certbook/replaced/"+id[1])
	}
}
