package commands_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestReportNamesTheStepsOfOverlays(t *testing.T) {
	t.Parallel()
	dir, inventory := t.TempDir(), emptyHost(t)
	nodetest.Put(t, dir+"/p.yaml", `version: 1
name: p
plays: [{name: one, hosts: all, steps: [{id: work, action: run-command, with: {argv: ["true"]}}]}]
`, 0o600)
	for uncordon, want := range map[string][]string{
		"true":  {"hooks", "drain the node on localhost; uncordon on localhost"},
		"false": {"not undone", "drain the node on localhost"},
	} {
		overlay, runs := filepath.Join(dir, uncordon+".yaml"), filepath.Join(dir, uncordon)
		nodetest.Put(t, overlay, `version: 1
insert:
  - before: work
    steps:
      - {id: look, action: assert, with: {that: true}}
      - {id: drain, name: drain the node, action: run-command, with: {argv: ["true"], harmless: true}}
  - finally: one
    steps:
      - {id: uncordon, action: run-command, with: {argv: ["`+uncordon+`"], harmless: true}}
`, 0o600)
		_, summary, stderr := clitest.Certbook(t, "run", dir+"/p.yaml", "-i", inventory, "-f", overlay, "--yes", "--run-dir", runs)
		require.Regexp(t, "\n  "+strings.Join(want, " +")+"\n", summary, stderr)
		code, ticket, _ := clitest.Certbook(t, "report", "-o", "markdown", "--run-dir", runs)
		require.Zero(t, code)
		require.Contains(t, ticket, "\n- "+strings.Join(want, " ")+"\n")
		_, page, _ := clitest.Certbook(t, "report", "--run-dir", runs)
		require.Contains(t, page, want[1])
	}
}

// The advice names the run, since a timer may start another one before somebody pastes it.
func TestAdviceAfterCtrlC(t *testing.T) {
	b := startBlocked(t)
	b.Interrupts(t, syscall.SIGINT)
	b.Errors.Waits(t, "stopping after the current step")
	require.NoError(t, b.gate.Close())
	require.Equal(t, 130, b.Ends(t))
	advised := regexp.MustCompile(`next: finish the run: certbook (resume .+)`).FindStringSubmatch(b.Errors.String())
	require.NotNil(t, advised)
	_, status, _ := clitest.Certbook(t, "status", "--run-dir", b.runs)
	require.Contains(t, status, "finish the run: certbook "+advised[1]+"\n")

	code, _, stderr := clitest.Certbook(t, append(strings.Fields(advised[1]), "--yes")...)
	require.Zero(t, code, stderr)
	require.FileExists(t, filepath.Join(b.dir, "third"))
}

func TestRunCheckReadsWorkers(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 200*nodetest.Day, func(string) {})
	for _, file := range []string{"etc/kubernetes/kubelet.conf", "etc/kubernetes/pki/ca.crt", "var/lib/kubelet/config.yaml"} {
		nodetest.Put(t, filepath.Join(s.Dir, "w1", file), nodetest.Text(t, filepath.Join(s.Dir, "m1", file)), 0o600)
	}
	hosts := "  w1: {connection: local, root: " + s.Dir + "/w1}\n  w2: {connection: local, root: " + s.Dir + "/w2}\n"
	nodetest.Put(t, s.Inventory, strings.Replace(nodetest.Text(t, s.Inventory), "groups:\n", hosts+"groups:\n  workers: {hosts: [w1, w2]}\n", 1), 0o600)
	flags := []string{"--limit", "m1,w1,w2"}
	const lost = "w1: /var/lib/kubelet/pki/kubelet-client-current.pem"
	output := s.Ends(3, append([]string{"run", "check", "--yes"}, flags...)...)
	require.Contains(t, output, lost)
	require.Regexp(t, `not checked +m2, m3, w2\n`, output)
	_, status, _ := clitest.Certbook(t, "status", "--run-dir", s.Runs)
	require.Contains(t, status, lost)

	s.Runs = t.TempDir()
	require.Contains(t, s.Ends(3, append([]string{"run", "check", "--unattended"}, flags...)...), lost)
}

func TestOverlayOfAnotherPlaybookIsOnlySuggestedIfItFits(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 200*nodetest.Day, func(string) {})
	nodetest.Put(t, s.Dir+"/reload.yaml", `version: 1
insert: [{after: verify, steps: [{id: reload, action: assert, with: {that: true}}]}]
`, 0o644)
	nodetest.Put(t, s.Inventory, nodetest.Text(t, s.Inventory)+"overlays: [reload.yaml]\n", 0o600)
	for playbook, fits := range map[string]bool{"rotate-sa-key": false, "recover": true} {
		_, _, notices := clitest.Certbook(t, "plan", playbook, "-i", s.Inventory, "--limit", "m1", "--run-dir", s.Runs)
		require.Contains(t, notices, "so "+playbook+" takes only its variables")
		require.Equal(t, fits, strings.Contains(notices, "add -f "), playbook)
		code, _, _ := clitest.Certbook(t, "lint", playbook, "-f", s.Dir+"/reload.yaml")
		require.Equal(t, fits, code == 0, playbook)
	}
}
