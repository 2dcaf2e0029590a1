//go:build full

package fleet_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/cmd/certbook/sandbox"
)

// A gate divides a rollout into two runs on the same cluster. The rollback undoes both.
func TestPlanOfAFleetRollbackHasEveryRun(t *testing.T) {
	t.Parallel()
	g := fleetOfOne(t, sandbox.ValidFor)
	g.write("site.yaml", `{version: 1, insert: [{at: before_host, steps: [
  {id: busy, action: run-command, on: controller, with: {argv: [cat, %q], read_only: true}},
  {id: hold, action: postpone, when: steps.busy.stdout == host.name, with: {reason: it is busy}}]},
  {at: always_after_host, steps: [{id: uncordon, action: run-command, with: {argv: [echo], harmless: true}}]}]}`, g.path("busy"))
	g.write("busy", "%s", "m3")
	g.exits(4, "fleet", "run", g.path("fleet.yaml"), "--yes")
	g.write("busy", "%s", "none")
	g.exits(0, "fleet", "run", g.path("fleet.yaml"), "--yes")

	plan := g.exits(0, "fleet", "rollback", g.path("fleet.yaml"), "--plan")
	require.Regexp(t, `(?s)m3.*Then the earlier run \S+ is undone on m1, m2`, plan)
	require.Equal(t, 2, strings.Count(plan, "uncordon"), plan)
}

func TestPlanOfAFleetRollbackSaysWhatItCannotUndo(t *testing.T) {
	t.Parallel()
	g := newSandboxFleet(t, 1)
	g.write("p.yaml", "%s", "{version: 1, name: p, plays: [{name: one, hosts: m1, steps: [{id: out, action: run-command, with: {argv: [echo]}}]}]}")
	g.exits(0, "fleet", "run", g.path("fleet.yaml"), g.path("p.yaml"), "--yes")
	require.Contains(t, g.exits(0, "fleet", "rollback", g.path("fleet.yaml"), "--plan"), "a rollback cannot undo these steps: out")
}

// A rollout halts at a smoke test that logs in, and somebody resumes the cluster's run by hand.
func TestFleetStatusAfterAResumeByHand(t *testing.T) {
	t.Parallel()
	g := fleetOfOne(t, sandbox.ValidFor)
	g.write("site.yaml", `{version: 1, vars: {login: none}, insert: [{at: after_host, steps: [
  {id: smoke, action: run-command, on: controller, when: host.name == "m2",
   with: {argv: [sh, -c, 'test -e "$0"', %q, -u, "${vars.login}"], harmless: true}}]}]}`, g.path("healthy"))
	halted := g.exits(5, "fleet", "run", g.path("fleet.yaml"), "--yes", "--set", "login=ops:hunter2")
	require.Contains(t, halted, "c1 expires first")
	require.NotContains(t, halted, "hunter2")
	withPassword, _ := exec.CommandContext(t.Context(), "grep", "-rl", "hunter2", g.path("runs")).Output()
	require.Regexp(t, `^(\S+/set.json\n)+$`, string(withPassword))

	g.write("healthy", "%s", "")
	resume := regexp.MustCompile(`certbook (resume .*)`).FindStringSubmatch(halted)
	require.NotNil(t, resume, halted)
	ends(t, 0, append(strings.Fields(resume[1]), "--yes")...)
	require.NotContains(t, g.exits(3, "fleet", "status", g.path("fleet.yaml")), "c1 expires first")
}
