//go:build full

package gates_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestGateBeforeBuiltInPlay puts each kind of gate into a play of its own, before the survey or after it. No certificate
// changes, and a timer fails with a critical message, because they have five days left.
func TestGateBeforeBuiltInPlay(t *testing.T) {
	t.Parallel()
	box := clitest.NewSandbox(t, 5*24*time.Hour, func(string) {})
	before := box.KubernetesFiles()
	for kind, step := range kinds {
		for _, play := range []string{"lock", "renew"} {
			s := newSite(t)
			s.write("gate.yaml", "{version: 1, insert: [{before: "+play+", plays: [{name: gates, hosts: masters, steps: ["+
				strings.ReplaceAll(step, "OPEN", "false")+"]}]}]}")
			flags := " -f gate.yaml -i " + box.Inventory
			sent, channel := clitest.NotifyChannel(t)

			code, _ := s.run("run --unattended --notify " + channel + flags)
			require.Equal(t, 4, code, "%s before %s", kind, play)
			require.Contains(t, nodetest.Text(t, sent), `"critical"`)

			_, said := s.run("plan" + flags)
			require.Contains(t, said, "renew 33 certificates")

			code, said = s.run("run --unattended --set renew_before=1d --set kubelet_before=1d" + flags)
			require.Empty(t, said, "nothing is due")
			require.Zero(t, code)
			require.Equal(t, before, box.KubernetesFiles())
		}
	}
}

// TestRolloutWaitsAlthoughNothingExpires has a canary on which no certificate is due. Its gate is first closed for all
// masters, and then for all but m1.
func TestRolloutWaitsAlthoughNothingExpires(t *testing.T) {
	for kind, step := range map[string]string{"postpone": kinds["postpone"], "approval": kinds["approval"]} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			r := row{newSite(t), kind, "start_of_play"}
			r.useSandbox()
			r.write("note.yaml", strings.Replace(playbook, "{place: before_run}", "{id: expiry, action: check-expiry, with: {before: 1d}}", 1))
			r.write("fleet.yaml", strings.Replace(fleet, "production.yaml}", "production.yaml, overlays: [no-check.yaml]}", 1))
			r.write("no-check.yaml", "{version: 1, steps: [{id: expiry, off: it has no certificates}]}")
			const rollout = "fleet run fleet.yaml ./note.yaml --yes"

			r.insert(strings.ReplaceAll(step, "OPEN", "false"))
			code, said := r.run(rollout)
			r.requireHeld(code, said)

			const lookup = `{id: look, action: run-command, with: {argv: [test, '${host.name}', =, m1], harmless: true, failed_when: 'false'}}`
			r.insert(lookup + ", " + strings.ReplaceAll(step, "OPEN", "steps.look.rc == 0"))
			code, said = r.run(rollout)
			r.requireHeld(code, said, "m1")

			r.edit(true)
			code, _ = r.run(rollout)
			require.Zero(t, code)
			require.Equal(t, []string{"m1", "m2", "p1"}, r.changed("note"))
		})
	}
}

// TestResumedForcedRunIsPostponed has hosts on which nothing is due, so only the gate tells that work is left.
func TestResumedForcedRunIsPostponed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	box := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {})
	s.write("gate.yaml", `{version: 1, insert: [{at: before_run, steps: [
  {id: look, action: run-command, on: controller, with: {argv: [test, -e, closed], read_only: true, failed_when: 'false'}},
  {id: hold, action: assert, with: {that: '${steps.look.rc != 0}', attention: true, message: it is not approved}}]}]}`)
	flags := " -f gate.yaml --set force=true -i " + box.Inventory

	s.write("closed", "")
	s.run("plan --run-queries --out plan.json" + flags)
	code, said := s.run("run plan.json --yes")
	require.Equal(t, 3, code)
	require.Contains(t, said, "it is not approved")
	require.NotContains(t, said, "would fail")

	require.NoError(t, os.Remove(s.path("closed")))
	stopped := s.prepare("run --yes" + flags)
	stopped.Path += "-cut"
	stopped.Args = append([]string{"certbook-cut", "stop", "step-changed m2/renew"}, stopped.Args[1:]...)
	stopped.Starts(t)
	stopped.Ends(t)
	s.write("closed", "")
	_, said = s.run("resume --yes")
	require.Contains(t, said, "postponed on m3")
}

// TestStatusRepeatsPostponedForcedRun pastes the command of the status once the gate is open.
func TestStatusRepeatsPostponedForcedRun(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	box := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {})
	before := box.KubernetesFiles()
	s.write("gate.yaml", `{version: 1, insert: [{at: before_run, steps: [
  {id: ticket, action: run-command, with: {argv: ['true'], harmless: true}},
  {id: hold, action: postpone, with: {reason: not today}}]}]}`)
	sent, channel := clitest.NotifyChannel(t)
	s.run("run --yes -f gate.yaml --set force=true --set names=[front-proxy-client] --notify " + channel + " -i " + box.Inventory)
	message, _ := os.ReadFile(sent) // There may be none.
	require.NotContains(t, string(message), `"renewed"]`)

	_, status := s.run("status")
	_, command, isAdvised := strings.Cut(status, "repeat the run: certbook ")
	require.True(t, isAdvised, status)
	command, _, _ = strings.Cut(strings.ReplaceAll(command, "'", ""), "\n")
	s.write("gate.yaml", "{version: 1}")
	code, _ := s.run(command + " --yes")
	require.Zero(t, code)
	require.NotEqual(t, before, box.KubernetesFiles())
	code, _ = s.run("status")
	require.Zero(t, code)
}

// TestContinuedRolloutReadsWaitingClusters changes production alone, while the canary holds the rollout back.
func TestContinuedRolloutReadsWaitingClusters(t *testing.T) {
	t.Parallel()
	r := row{newSite(t), "postpone", "before_run"}
	r.useSandbox()
	r.write("note.yaml", playbook)
	r.write("fleet.yaml", fleet)
	r.edit(false)
	const rollout = "fleet run fleet.yaml ./note.yaml --yes"
	_, said := r.run(rollout)
	require.Regexp(t, `production +rest +due`, said)

	r.run("run ./note.yaml -i production.yaml --yes")
	_, said = r.run(rollout)
	require.Contains(t, said, "continuing rollout")
	require.Regexp(t, `production +rest +not-due`, said)
}

// TestVariableOfOneCluster opens the gate of the canary with a variable that production does not have.
func TestVariableOfOneCluster(t *testing.T) {
	t.Parallel()
	r := row{newSite(t), "approval", "before_run"}
	r.useSandbox()
	r.write("note.yaml", playbook)
	r.write("fleet.yaml", fleet)
	r.write("gate.yaml", `{version: 1, vars: {change: ''}, insert: [{at: before_run, steps: [`+
		strings.ReplaceAll(kinds["approval"], "OPEN", `vars.change == "CHG1"`)+"]}]}")
	code, said := r.run("fleet run fleet.yaml ./note.yaml --yes --set chnage=CHG1")
	require.Equal(t, 2, code)
	require.Contains(t, said, `no variable "chnage"`)

	code, _ = r.run("fleet run fleet.yaml ./note.yaml --yes --set change=CHG1")
	require.Zero(t, code)
	require.Equal(t, []string{"m1", "m2", "p1"}, r.changed("note"))
}

// TestHeldBackWorkOutlastsIdleTimer has work that no timer does. The status keeps its command, whatever the gate is.
func TestHeldBackWorkOutlastsIdleTimer(t *testing.T) {
	t.Parallel()
	box := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {})
	for _, kind := range []string{"postpone", "approval"} {
		r := row{newSite(t), kind, "before_run"}
		r.edit(false)
		flags := " -f gate.yaml -i " + box.Inventory
		for _, command := range []string{"run --yes --set force=true", "run --unattended", "check"} {
			r.run(command + flags)
			code, status := r.run("status")
			require.Equal(t, 3, code)
			require.Contains(t, status, "repeat the run: certbook run renew --set force=true")
		}
	}
}

// TestRunThatWaitsHalfwayIsReported has an approval that is missing for the second host.
func TestRunThatWaitsHalfwayIsReported(t *testing.T) {
	t.Parallel()
	r := row{newSite(t), "approval", "before_host"}
	r.write("note.yaml", playbook)
	r.insert(strings.ReplaceAll(kinds["approval"], "OPEN", `host.name == "m1"`))
	sent, channel := clitest.NotifyChannel(t)
	r.run("run --yes --notify " + channel + documents)
	require.Regexp(t, `it is not approved.*when nothing holds it back any more, finish the run: certbook resume`, nodetest.Text(t, sent))
}

// TestPostponedRunOffersItsCommands pastes what a run and its notification say while a window is closed.
func TestPostponedRunOffersItsCommands(t *testing.T) {
	t.Parallel()
	box := clitest.NewSandbox(t, 9*24*time.Hour, func(string) {})
	r := row{newSite(t), "window", "before_run"}
	r.edit(false)
	sent, channel := clitest.NotifyChannel(t)
	flags := " -i " + box.Inventory + " -f gate.yaml"
	r.run("run --unattended --notify " + channel + flags)
	require.Contains(t, nodetest.Text(t, sent), "cannot wait for the window: certbook run renew --set ignore_window=true -i ")

	code, said := r.run("run --yes --limit m1" + flags)
	require.Equal(t, 3, code)
	require.Contains(t, said, "next: when nothing holds it back any more, repeat the run: certbook run renew"+flags+" --limit m1\n")
	_, command, _ := strings.Cut(said, "cannot wait for the window: certbook ")
	_, said = r.run(command + " --yes")
	require.Contains(t, said, "renewed    11 certificates")
}

// TestThresholdOfLimitedCheckIsNotKept has certificates that are only due within the time of one check.
func TestThresholdOfLimitedCheckIsNotKept(t *testing.T) {
	t.Parallel()
	box := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {})
	s := newSite(t)
	_, said := s.run("check --limit m1 --set renew_before=300d -i " + box.Inventory)
	require.Contains(t, said, "m2: certificates are due")
	_, status := s.run("status")
	require.Contains(t, status, "m3: certificates are due", "its in-memory certificate is due for the site, too")
	require.NotContains(t, status, "m2: ")
	require.NotContains(t, status, "renew_before")
}

// TestTaskGoesWithoutVariableOfAnotherSite starts tasks as the worker of a site does.
func TestTaskGoesWithoutVariableOfAnotherSite(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("note.yaml", playbook)
	for assignment, want := range map[string]string{"change=CHG1": `"outcome": "due"`, "stage=drop": `no variable \"stage\"`} {
		p := s.prepare("fleet task --cluster=production --inventory=production.yaml --set=" + assignment)
		p.Stdin = strings.NewReader(`{"step": "look", "playbook": "./note.yaml", "optional": ["` + assignment + `"]}`)
		p.Starts(t)
		p.Ends(t)
		require.Contains(t, p.Out.String(), want)
		require.Equal(t, assignment == "change=CHG1", strings.Contains(p.Errors.String(), "goes without it"))
	}
}

// TestHeldBackSavedPlanIsRepeated requires that the advice does not lead past the plan that somebody has approved.
func TestHeldBackSavedPlanIsRepeated(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"postpone", "approval"} {
		r := row{newSite(t), kind, "before_run"}
		r.write("note.yaml", playbook)
		r.followFile()
		r.run("plan --run-queries --out plan.json" + documents)
		_, said := r.run("run plan.json --yes")
		command := "run " + r.path("plan.json")
		require.Contains(t, said, "repeat the run: certbook "+command+"\n")
		r.write("open", "")
		r.requireFinished(command)
		_, said = r.run("audit show")
		require.Regexp(t, `saved plan +\S+/plan.json`, said)
	}
}

// A plan from another run directory cannot be run by itself. So the advice keeps --expect and the other flags.
func TestHeldBackExpectedPlanIsRepeated(t *testing.T) {
	t.Parallel()
	for planFlag, ending := range map[string]string{"": "", " --run-queries": " --yes"} {
		r := row{newSite(t), "postpone", "before_run"}
		r.write("note.yaml", playbook)
		r.followFile()
		code, said := r.run("plan --out plan.json --run-dir " + t.TempDir() + planFlag + documents)
		require.Zero(t, code, said)
		_, said = r.run("run --expect plan.json --yes" + documents)
		command := advised(said, "")
		require.True(t, strings.HasSuffix(command, " --expect "+r.path("plan.json")+ending), said)
		r.write("open", "")
		r.requireFinished(command)
	}
}
