package cli

import (
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"certbook/actions/node/nodetest"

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
		"true":  {"overlay", "drain the node on localhost; uncordon on localhost"},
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
		_, summary, stderr := certbook(t, "run", dir+"/p.yaml", "-i", inventory, "-f", overlay, "--yes", "--run-dir", runs)
		require.Regexp(t, "\n  "+strings.Join(want, " +")+"\n", summary, stderr)
		code, ticket, _ := certbook(t, "report", "-o", "markdown", "--run-dir", runs)
		require.Zero(t, code)
		require.Contains(t, ticket, "\n- "+strings.Join(want, " ")+"\n")
		_, page, _ := certbook(t, "report", "--run-dir", runs)
		require.Contains(t, page, want[1])
	}
}

// The advice names the run, since a timer may start another one before somebody pastes it.
func TestAdviceAfterCtrlC(t *testing.T) {
	b := startBlocked(t)
	b.interrupts(t, syscall.SIGINT)
	b.stderr.waits(t, "stopping after the current step")
	require.NoError(t, b.gate.Close())
	require.Equal(t, 130, b.ends(t))
	advised := regexp.MustCompile(`continue with 'certbook (resume [^']+)'`).FindStringSubmatch(b.stderr.String())
	require.NotNil(t, advised)
	_, status, _ := certbook(t, "status", "--run-dir", b.runs)
	require.Contains(t, status, "finish the run: certbook "+advised[1]+"\n")

	code, _, stderr := certbook(t, append(strings.Fields(advised[1]), "--yes")...)
	require.Zero(t, code, stderr)
	require.FileExists(t, filepath.Join(b.dir, "third"))
}

func TestRunCheckReadsWorkers(t *testing.T) {
	t.Parallel()
	s := newSandbox(t, 200*nodetest.Day, func(string) {})
	for _, file := range []string{"etc/kubernetes/kubelet.conf", "etc/kubernetes/pki/ca.crt", "var/lib/kubelet/config.yaml"} {
		nodetest.Put(t, filepath.Join(s.dir, "w1", file), nodetest.Text(t, filepath.Join(s.dir, "m1", file)), 0o600)
	}
	hosts := "  w1: {connection: local, root: " + s.dir + "/w1}\n  w2: {connection: local, root: " + s.dir + "/w2}\n"
	nodetest.Put(t, s.inventory, strings.Replace(nodetest.Text(t, s.inventory), "groups:\n", hosts+"groups:\n  workers: {hosts: [w1, w2]}\n", 1), 0o600)
	flags := []string{"--limit", "m1,w1,w2"}
	const lost = "w1: /var/lib/kubelet/pki/kubelet-client-current.pem"
	output := s.ends(3, append([]string{"run", "check", "--yes"}, flags...)...)
	require.Contains(t, output, lost)
	require.Regexp(t, `not checked +w2\n`, output)
	_, status, _ := certbook(t, "status", "--run-dir", s.runs)
	require.Contains(t, status, lost)

	s.runs = t.TempDir()
	require.Contains(t, s.ends(3, append([]string{"run", "check", "--unattended"}, flags...)...), lost)
}

func TestOverlayOfAnotherPlaybookIsOnlySuggestedIfItFits(t *testing.T) {
	t.Parallel()
	s := newSandbox(t, 200*nodetest.Day, func(string) {})
	nodetest.Put(t, s.dir+"/reload.yaml", `version: 1
insert: [{after: verify, steps: [{id: reload, action: assert, with: {that: true}}]}]
`, 0o644)
	nodetest.Put(t, s.inventory, nodetest.Text(t, s.inventory)+"overlays: [reload.yaml]\n", 0o600)
	for playbook, fits := range map[string]bool{"rotate-sa-key": false, "recover": true} {
		_, _, notices := certbook(t, "plan", playbook, "-i", s.inventory, "--limit", "m1", "--run-dir", s.runs)
		require.Contains(t, notices, "so "+playbook+" takes only its variables")
		require.Equal(t, fits, strings.Contains(notices, "add -f "), playbook)
		code, _, _ := certbook(t, "lint", playbook, "-f", s.dir+"/reload.yaml")
		require.Equal(t, fits, code == 0, playbook)
	}
}
