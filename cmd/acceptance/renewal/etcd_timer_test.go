//go:build full

package renewal_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// night is what a timer has printed, sent and measured.
type night struct {
	output   string
	messages []message
	metrics  string
}

type message struct {
	About []string
	Text  string
}

// timer runs the default timer with an overlay that has some more keys. The simulated members miss the one of m1, so
// external-etcd goes without its gate.
func (s splitSandbox) timer(want int, overlay string, args ...string) (n night) {
	s.Helper()
	file := func(name, text string) string {
		nodetest.Put(s.T, filepath.Join(s.Dir, name), text, 0o600)
		return filepath.Join(s.Dir, name)
	}
	inventory := strings.TrimPrefix(nodetest.Text(s.T, s.Inventory), "overlays: [gate.yaml]\n")
	nodetest.Put(s.T, s.Inventory, "overlays: [gate.yaml]\n"+inventory, 0o600)
	file("gate.yaml", "{version: 1, steps: [{id: etcd_gate, off: two members}, {id: renew_etcd, timeout: 10m}]}") // The second step is only in that playbook.
	sent, metrics := file("sent.json", ""), filepath.Join(s.Dir, "metrics.prom")
	channels := file("notify.yaml", fmt.Sprintf("{version: 1, channels: [{command: [/bin/sh, -c, 'cat >>%s']}]}", sent))
	if overlay != "" {
		args = append(args, "-f", file("site.yaml", "{version: 1, "+overlay+"}"))
	}
	n.output = s.ends(want, append([]string{"run", "--unattended", "--notify", channels, "--metrics", metrics}, args...)...)
	n.metrics = nodetest.Text(s.T, metrics)
	messages := json.NewDecoder(strings.NewReader(nodetest.Text(s.T, sent)))
	for messages.More() {
		n.messages = append(n.messages, message{})
		require.NoError(s, messages.Decode(&n.messages[len(n.messages)-1]))
	}
	return n
}

// newDueEtcd returns a sandbox in which only the certificates of etcd are due.
func newDueEtcd(t *testing.T) splitSandbox {
	t.Helper()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.leaveDays(20, "m2", "etcd/peer")
	s.leaveDays(20, "m1", "apiserver-etcd-client")
	return s
}

func (s splitSandbox) masterLasts() bool {
	s.Helper()
	return clitest.OpenSSLAccepts(s.T, s.PKI("m1", "ca.crt"), s.PKI("m1", "apiserver.crt"), 100)
}

func TestTimerRenewsEtcdAndThenTheMasters(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 5*nodetest.Day)
	first := s.timer(0, "", "--set", "signer=certbook", "--set", "keep_backups=3")
	require.Regexp(t, `(?s)of external-etcd on .* of renew on `, first.output)
	for _, file := range []string{"m2/etcd/server.crt", "m3/etcd/peer.crt", "m1/apiserver-etcd-client.crt"} {
		host, name, _ := strings.Cut(file, "/")
		require.True(t, s.lasts(host, name), file)
	}
	require.True(t, s.masterLasts())
	require.Len(t, first.messages, 1)
	require.Equal(t, []string{"renewed"}, first.messages[0].About)
	require.Regexp(t, `renewed \d+ certificates on m1, m2, m3`, first.messages[0].Text)
	require.Contains(t, s.status(0), "nothing needs attention")

	second := s.timer(0, "")
	require.Empty(t, second.output)
	require.Empty(t, second.messages)
}

func TestTimerReportsTheRenewalOfEtcdAlone(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.leaveDays(50, "m2", "etcd/peer")
	s.setGroups("masters: {hosts: [m1], vars: {renew_before: 60d}}, etcd: {hosts: [m2, m3]}")
	n := s.timer(0, "", "-o", "json")
	require.Contains(t, n.output, `"outcome": "ok"`)
	require.True(t, s.lasts("m2", "etcd/peer.crt"))
	require.Len(t, n.messages, 1)
	require.Equal(t, []string{"renewed"}, n.messages[0].About)
	require.Regexp(t, `certbook_last_run_success\{.*\} 1`, n.metrics)
}

func TestTimerRenewsTheMastersAndFailsIfEtcdFails(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 20*nodetest.Day)
	const failsOnMember = `insert: [{at: before_host, steps: [{id: ours, action: run-command, on: controller, when: 'host.name == "m2"', with: {argv: ['false'], harmless: true}}]}]`
	n := s.timer(1, failsOnMember)
	require.Contains(t, n.output, "external-etcd has failed: m2: etcd.ours")
	require.True(t, s.masterLasts())
	require.False(t, s.lasts("m2", "etcd/server.crt"))
	require.Len(t, n.messages, 1)
	require.Equal(t, []string{"failed", "renewed"}, n.messages[0].About[:2])
	require.Contains(t, n.messages[0].Text, "external-etcd on ")
	require.Regexp(t, `certbook_check_success\{.*\} 0`, n.metrics)
	require.Regexp(t, `certbook_last_run_success\{.*\} 0`, n.metrics)
	require.Contains(t, s.status(3), "external-etcd has failed")

	require.Equal(t, "failed", s.timer(1, failsOnMember).messages[0].About[0], "it tries again")
	s.timer(0, "")
	require.True(t, s.lasts("m2", "etcd/server.crt"))
	require.Contains(t, s.status(0), "nothing needs attention")
}

func TestGatesOfTheTimerHoldEtcd(t *testing.T) {
	t.Parallel()
	const freeze = "{id: freeze, action: postpone, when: vars.frozen, with: {reason: frozen}}"
	for name, insert := range map[string]string{
		"at a hook point":                    "{at: before_run, steps: [" + freeze + "]}",
		"beside a step of the renewal":       "{before: backup_kubernetes, steps: [" + freeze + "]}",
		"beside a step that follows members": "{before: gate, steps: [" + freeze + "]}",
		"with a hook that does not fit": "{at: before_host, steps: [" + freeze + "]}, " +
			"{at: after_host, steps: [{id: ours, action: print, with: {message: '${steps.all_masters.cannot_wait}'}}]}",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newDueEtcd(t)
			overlay := "vars: {frozen: false}, insert: [" + insert + "]"
			before := s.KubernetesFiles()
			require.Contains(t, s.timer(0, overlay, "--set", "frozen=true").output, "not now: frozen")
			require.Equal(t, before, s.KubernetesFiles())

			s.timer(0, overlay)
			require.True(t, s.lasts("m2", "etcd/peer.crt"))
			require.Contains(t, s.status(0), "nothing needs attention")
		})
	}
}

func TestGatesOfTheMastersHoldEtcd(t *testing.T) {
	t.Parallel()
	const freeze = "steps: [{id: freeze, action: postpone, when: vars.frozen, with: {reason: frozen}}]"
	withoutCAKeys := func(s splitSandbox) { s.remove("m1", "etc/kubernetes/pki/*ca.key") } // The missing key is a finding.
	withExpiredClient := func(s splitSandbox) { s.expire("m1", "apiserver-etcd-client") }
	for name, c := range map[string]struct {
		position     string
		validFor     time.Duration
		prepare      func(splitSandbox)
		closed, open int // These are the exit codes of the timer.
	}{
		"before each host":             {position: "at: before_host"},
		"before the run":               {position: "at: before_run"},
		"with an external CA":          {position: "at: before_host", prepare: withoutCAKeys, closed: 3, open: 3},
		"while a CSR waits":            {position: "before: backup_kubernetes", validFor: 20 * nodetest.Day, prepare: withoutCAKeys, closed: 3, open: 3},
		"while the renewal is refused": {position: "at: before_host", prepare: withExpiredClient, closed: 4},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSplitSandbox(t, cmp.Or(c.validFor, 300*nodetest.Day))
			s.leaveDays(20, "m2", "etcd/peer")
			if c.prepare != nil {
				c.prepare(s)
			}
			overlay := "vars: {frozen: false}, insert: [{" + c.position + ", " + freeze + "}]"
			before := s.KubernetesFiles()
			s.setGroups("masters: {hosts: [m1], vars: {frozen: true}}, etcd: {hosts: [m2, m3]}")
			output := s.timer(c.closed, overlay).output
			require.False(t, s.lasts("m2", "etcd/peer.crt"))
			require.Contains(t, output, "not now: frozen")
			require.Equal(t, before, s.KubernetesFiles())

			s.setGroups("masters: {hosts: [m1]}, etcd: {hosts: [m2, m3]}")
			s.timer(c.open, overlay)
			require.True(t, s.lasts("m2", "etcd/peer.crt"))
		})
	}
}

func TestNoGateHoldsEtcdWhileTheAPIIsDown(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, -nodetest.Day)
	n := s.timer(1, "insert: [{at: before_run, steps: [{id: freeze, action: postpone, with: {reason: frozen}}]}]")
	require.NotContains(t, n.output, "not now")
	require.Contains(t, n.output, "external-etcd has failed", "it has had its turn, although it cannot lock this cluster")
}

func TestApprovalMustApplyToTheMembers(t *testing.T) {
	t.Parallel()
	approval := func(when string) string {
		return "insert: [{at: before_host, steps: [{id: ask, action: run-command, on: controller, with: {argv: [echo, ok], harmless: true}}, " +
			"{id: approved, action: assert, when: '" + when + `', with: {that: '${steps.ask.stdout contains "ok"}', attention: true, message: no}}]}]`
	}
	s := newDueEtcd(t)
	require.Contains(t, s.timer(3, approval(`"masters" in host.groups`)).output, "its members would skip the step approved")
	require.False(t, s.lasts("m2", "etcd/peer.crt"))

	s.timer(0, approval(`host.name != "gone"`))
	require.True(t, s.lasts("m2", "etcd/peer.crt"))
}

func TestTimerDoesNotRenewEtcdWithoutAGate(t *testing.T) {
	t.Parallel()
	s := newDueEtcd(t)
	before := s.KubernetesFiles()
	needsAnswer := s.timer(3, "insert: [{before: backup_kubernetes, steps: [{id: ask, action: run-command, on: controller, with: {argv: [echo], harmless: true}}, "+
		"{id: approved, action: assert, with: {that: '${steps.ask.stdout == \"yes\"}', attention: true, message: no}}]}]")
	require.Contains(t, needsAnswer.output, "only a renewal can ask the step approved")

	misfit := s.timer(1, "insert: [{at: before_run, steps: [{id: ours, action: postpone, when: steps.all_masters.cannot_wait, with: {reason: no}}]}]")
	require.Contains(t, misfit.output, "all_masters")
	require.Equal(t, "failed", misfit.messages[0].About[0])
	require.Equal(t, before, s.KubernetesFiles())
}

func TestWhenATimerLeavesEtcdAlone(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.leaveDays(20, "m2", "etcd/peer")
	before := s.KubernetesFiles()
	s.timer(0, "", "--limit", "!etcd")
	s.timer(0, "", "--limit", "m1")
	s.timer(3, "", "--limit", "!m3") // That member has the key.

	copyOfRenew := filepath.Join(s.Dir, "ours.yaml")
	_, playbook, _ := clitest.Certbook(t, "playbooks", "renew")
	nodetest.Put(t, copyOfRenew, playbook, 0o600)
	require.Contains(t, s.timer(3, "", copyOfRenew).output+s.status(3), "certbook run external-etcd")

	fleet := filepath.Join(s.Dir, "fleet.yaml")
	nodetest.Put(t, fleet, "{version: 1, retries: 0, clusters: [{name: ours, inventory: "+s.Inventory+"}]}", 0o600)
	// A rollout starts its own program again for each cluster, so it cannot run inside the test's process.
	require.Equal(t, 3, clitest.Start(t, "fleet", "run", fleet, "--unattended", "--run-dir", t.TempDir()).Ends(t))
	require.Equal(t, before, s.KubernetesFiles())

	s.ends(0, "run", "external-etcd", "--unattended") // It is the second timer of a site.
	require.True(t, s.lasts("m2", "etcd/peer.crt"))
	require.Empty(t, s.timer(0, "").output)

	s.leaveDays(20, "m2", "etcd/peer")
	require.NoError(t, os.Remove(s.PKI("m3", "etcd/ca.key")))
	require.NotContains(t, s.timer(3, "").output, "of external-etcd on")
}
