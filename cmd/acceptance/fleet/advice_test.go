//go:build full

package fleet_test

import (
	"os"
	"regexp"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// The canary's run has failed a new test, and was rolled back. So nothing but the advice protects the next cluster.
func TestNoAdviceLeadsPastAFailedCanary(t *testing.T) {
	t.Parallel()
	g := newSandboxFleet(t, 2)
	file := g.path("fleet.yaml")
	g.write("fleet.yaml", "%s", "{version: 1, retries: 0, waves: [{name: canary, selector: {name: c1}}, {name: rest}], "+
		"clusters: [{name: c1, inventory: c1/inventory.yaml}, {name: c2, inventory: c2/inventory.yaml}]}")
	g.write("smoke.yaml", "%s", "{version: 1, name: smoke, insert: [{at: after_host, steps: "+
		"[{id: smoke, action: run-command, with: {argv: ['false'], harmless: true}}]}]}")
	g.exits(3, "check", "-i", g.path("c2/inventory.yaml"))
	require.Contains(t, g.exits(3, "status"), "certbook run")

	changes := regexp.MustCompile(`certbook (run|fleet run|install-timer) .*`)
	again := changes.FindAllString(g.exits(1, "fleet", "run", file, "-f", g.path("smoke.yaml"), "--yes"), -1)
	require.Len(t, again, 1)
	for _, text := range []string{
		g.exits(0, "fleet", "plan", file),
		g.exits(0, "fleet", "plan", file, "--limit", "c2"),
		g.exits(3, "fleet", "check", file),
		g.exits(3, "fleet", "status", file),
	} {
		require.Contains(t, text, "has halted")
		require.Equal(t, again, changes.FindAllString(text, -1), text)
	}
	for _, format := range []string{"text", "json"} {
		text := g.exits(3, "status", "-o", format)
		require.Contains(t, text, "has passed its canary, c1")
		require.NotRegexp(t, changes, text)
	}
	require.NotRegexp(t, changes, g.exits(0, "plan", "-i", g.path("c2/inventory.yaml")))
	require.NotRegexp(t, changes, g.exits(3, "check", "-i", g.path("c2/inventory.yaml")))
	document := g.exits(3, "check", "-i", g.path("c2/inventory.yaml"), "-o", "json")
	require.Contains(t, document, "has passed its canary, c1")
	require.NotRegexp(t, changes, document)
	require.Regexp(t, changes, g.exits(3, "check", "-i", g.path("c1/inventory.yaml")), "the canary itself waits for nothing")

	saving := clitest.Prepare(t, "plan", "-i", g.path("c2/inventory.yaml"), "--out", g.path("plan.json"), "--run-dir", g.path("runs"))
	saving.Env = append(os.Environ(), "CERTBOOK_SANDBOX="+g.dir)
	saving.Starts(t)
	require.Zero(t, saving.Ends(t))
	require.NotRegexp(t, changes, saving.Out.String()+saving.Errors.String())
	require.Contains(t, saving.Errors.String(), "has passed its canary, c1")
	require.FileExists(t, g.path("plan.json"))

	g.write("hold.yaml", "%s", "{version: 1, name: hold, insert: [{at: before_run, steps: [{id: hold, action: postpone, with: {reason: closed}}]}]}")
	sent, notify := clitest.NotifyChannel(t)
	for _, c := range []struct {
		code int
		args []string
	}{
		{4, []string{"check", "--unattended", "--notify", notify}},
		{3, []string{"check", "--yes"}},
		{3, []string{"-f", g.path("hold.yaml"), "--yes"}},  // It lacks the hook of the rollout, and is postponed.
		{1, []string{"-f", g.path("smoke.yaml"), "--yes"}}, // It is rolled back.
	} {
		run := clitest.Prepare(t, append([]string{"run", "-i", g.path("c2/inventory.yaml"), "--run-dir", g.path("runs")}, c.args...)...)
		run.Env = saving.Env
		run.Starts(t)
		require.Equal(t, c.code, run.Ends(t), c.args)
		require.NotRegexp(t, changes, run.Out.String()+run.Errors.String(), c.args)
		require.Contains(t, run.Out.String()+run.Errors.String(), "has passed its canary, c1", c.args)
	}
	require.Contains(t, nodetest.Text(t, sent), "has passed its canary, c1")
	require.NotRegexp(t, changes, nodetest.Text(t, sent))

	for _, args := range [][]string{{"run", "-i", g.path("c2/inventory.yaml")}, {"fleet", "run", file, "--limit", "c2"}} {
		unasked := clitest.Prepare(t, append(args, "--run-dir", g.path("runs"))...)
		unasked.Starts(t)
		require.Equal(t, 2, unasked.Ends(t))
		require.Contains(t, unasked.Errors.String(), "has passed its canary, c1")
		require.NotContains(t, unasked.Errors.String(), "--yes")
	}
	for _, text := range []string{
		g.exits(1, "fleet", "run", file, "--limit", "c2", "-f", g.path("smoke.yaml"), "--yes"), // It passes the canary, and fails too.
		g.exits(0, "fleet", "plan", file),
		g.exits(3, "fleet", "check", file),
		g.exits(3, "fleet", "status", file),
	} {
		require.Contains(t, text, "has halted at its canary: c1.")
		require.Equal(t, again, changes.FindAllString(text, -1), text)
	}
	require.Contains(t, g.exits(3, "check", "-i", g.path("c2/inventory.yaml"), "-o", "json"), "has passed its canary, c1")

	g.exits(0, "fleet", "run", file, "--limit", "c1", "--yes")
	status := g.exits(3, "status")
	require.NotContains(t, status, "has passed its canary")
	require.Regexp(t, changes, status)
}

func TestDismissalEndsAnEarlierHaltForGood(t *testing.T) {
	t.Parallel()
	g := newSandboxFleet(t, 2)
	file := g.path("fleet.yaml")
	g.write("fleet.yaml", "%s", "{version: 1, retries: 0, waves: [{name: canary, selector: {name: c1}}, {name: rest}], "+
		"clusters: [{name: c1, inventory: c1/inventory.yaml}, {name: c2, inventory: c2/inventory.yaml}]}")
	g.write("p.yaml", "%s", "{version: 1, name: p, plays: [{name: p, hosts: m1, steps: [{id: a, action: run-command, with: {argv: ['false'], harmless: true}}]}]}")
	g.write("q.yaml", "%s", "{version: 1, name: q, plays: [{name: q, hosts: m1, steps: [{id: a, action: write-file, with: {dest: /etc/q, text: q}}]}]}")
	g.exits(1, "fleet", "run", file, g.path("p.yaml"), "--yes")
	other := []string{"fleet", "run", file, g.path("q.yaml"), "--limit", "c2", "--yes"}
	require.Contains(t, g.exits(0, other...), "has halted at its canary: c1.")
	require.NotContains(t, g.exits(0, append(other, "--dismiss", "c1")...), "has halted")
	require.NotContains(t, g.exits(0, other...), "has halted")
}

func TestStatusKnowsOfAnExpiredFleet(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	g.exits(0, "status")
	g.exits(3, "fleet", "check", g.path("fleet.yaml"))
	g.exits(0, "status")

	const result = `{"b": {"outcome": "due", "inventory": %q, "at": "2020-01-01T00:00:00Z", "expires": "2020-01-09T00:00:00Z"}}`
	g.write("runs/fleets/fleet/clusters.json", result, g.path("b.yaml"))
	text := g.exits(4, "status")
	require.Contains(t, text, "The fleet fleet has clusters whose certificates have expired or are not valid: b.")
	require.Contains(t, text, "certbook fleet check "+g.path("fleet.yaml")+" --run-dir "+g.path("runs"))
	require.Regexp(t, `(?s)"expired_fleets".*"b"`, g.exits(4, "status", "-o", "json"))

	g.write("fleet.yaml", "%s", "version: 1\nclusters: [")
	g.exits(4, "status")
	g.write("fleet.yaml", "%s", "version: 1\nclusters: [{inventory: a.yaml}]\n")
	g.exits(0, "status")
	g.write("fleet.yaml", "%s", "version: 1\nclusters: [{inventory: b.yaml}]\n")
	g.exits(4, "status")
	require.NoError(t, os.Remove(g.path("fleet.yaml")))
	g.exits(0, "status")
}
