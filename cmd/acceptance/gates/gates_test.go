package gates_test

import (
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/cmd/internal/clitest"
)

const (
	runMine = "run ./mine.yaml -i canary.yaml"

	note     = `{id: note, action: write-file, with: {dest: /note, text: new}}`
	later    = `{id: later, action: write-file, with: {dest: /later, text: new}}`
	question = `{id: ask, action: confirm, with: {message: 'Go on?'}}`
	notOnM2  = `{id: gate, action: postpone, when: 'host.name == "m2"', with: {reason: it is moved}}`
)

// siteWith returns a site whose playbook mine.yaml has these plays.
func siteWith(t *testing.T, plays ...string) site {
	t.Helper()
	t.Parallel()
	s := newSite(t)
	text := "version: 1\nname: mine\nplays:\n"
	for _, play := range plays {
		text += "- {hosts: all, " + play + "}\n"
	}
	s.write("mine.yaml", text)
	return s
}

func TestLastGateOfPlayGuardsTheRunOnItsHost(t *testing.T) {
	s := siteWith(t, "name: a, steps: ["+notOnM2+", "+question+"]", "name: b, steps: ["+note+"], finally: ["+later+"]")
	code, said := s.run(runMine + " --yes")
	require.Equal(t, 3, code)
	require.Contains(t, said, "postponed on m2")
	require.Equal(t, 1, strings.Count(said, "warning"), "only the root directories get one")
	require.Equal(t, []string{"m1"}, s.changed("note"))
	require.Equal(t, []string{"m1"}, s.changed("later"))
}

func TestGateWithOnceGuardsTheRunOnAllHosts(t *testing.T) {
	s := siteWith(t, "name: a, steps: [{id: gate, action: postpone, once: true, with: {reason: a freeze}}]", "name: b, steps: ["+note+"]")
	_, said := s.run(runMine + " --yes")
	require.Contains(t, said, "postponed on m1, m2")
	require.Empty(t, s.changed("note"))
}

func TestGateAmongStepsAlsoHoldsTheLaterPlays(t *testing.T) {
	s := siteWith(t, "name: a, steps: ["+notOnM2+", "+note+"], finally: [{id: own, action: write-file, with: {dest: /own, text: new}}]",
		"name: b, steps: ["+later+"]")
	code, said := s.run(runMine + " --yes")
	require.Equal(t, 3, code)
	require.Contains(t, said, "postponed on m2")
	require.Equal(t, []string{"m1"}, s.changed("note"))
	require.Equal(t, []string{"m1"}, s.changed("later"))
	require.Equal(t, both, s.changed("own"))
}

func TestGateBetweenAFlagAndItsRemovalIsRefused(t *testing.T) {
	const flag = `{id: drain, action: write-file, with: {dest: /state, text: drain}}`
	s := siteWith(t, "name: a, steps: ["+flag+"]", "name: b, steps: ["+notOnM2+", "+note+"]", "name: c, steps: ["+later+"]")
	code, _ := s.run("lint ./mine.yaml -i canary.yaml")
	require.Zero(t, code, "the last play writes another file")

	for _, cleanup := range []string{"with: {dest: /state}", "action: run-command, with: {argv: [sh, -c, 'echo ready >/state']}"} {
		s.write("ready.yaml", "{version: 1, steps: [{id: later, "+cleanup+"}]}")
		code, said := s.run(runMine + " -f ready.yaml --yes")
		require.Equal(t, 2, code)
		require.Contains(t, said, "which may be the cleanup of the step drain")
	}
	require.Empty(t, s.changed("state"))
}

func TestFreezeOfTheInventoryHoldsAPlaybookWithoutHookPoints(t *testing.T) {
	s := siteWith(t, "name: a, steps: ["+note+"]")
	s.write("site.yaml", `{version: 1, vars: {file: open}, insert: [{at: before_run, steps: [
  {id: look, action: run-command, on: controller, with: {argv: [test, -e, '${vars.file}'], harmless: true, failed_when: 'false'}},
  {id: freeze, action: postpone, when: steps.look.rc != 0, with: {reason: a freeze}},
  {id: snapshot, action: write-file, with: {dest: /snapshot, text: new}}]}]}`)
	inventory, err := os.ReadFile(s.path("canary.yaml"))
	require.NoError(t, err)
	s.write("canary.yaml", string(inventory)+"overlays: [site.yaml]\n")

	code, said := s.run(runMine + " --yes")
	require.Equal(t, 3, code)
	require.Contains(t, said, "a freeze")
	require.Empty(t, s.changed("note"))

	code, said = s.run(runMine + " --yes --set file=site.yaml")
	require.Zero(t, code)
	require.Contains(t, said, "so the step snapshot does not run")
	require.Equal(t, both, s.changed("note"))
	require.Empty(t, s.changed("snapshot"))
}

func TestPlaybookIsRefusedWithoutAPlaceForAGate(t *testing.T) {
	s := siteWith(t, "name: a, steps: ["+note+"]")
	s.write("site.yaml", "{version: 1, insert: [{at: before_host, steps: ["+notOnM2+"]}]}")
	for _, command := range []string{"lint ./mine.yaml -i canary.yaml", runMine + " --yes", runMine + " --unattended"} {
		code, said := s.run(command + " -f site.yaml")
		require.Equal(t, 2, code)
		require.Contains(t, said, `add "- place: before_host" to the playbook`)
	}
	require.Empty(t, s.changed("note"))

	s.write("query.yaml", "{version: 1, name: query, plays: [{name: a, hosts: all, steps: [{id: a, action: print, with: {message: a}}]}]}")
	code, _ := s.run("run ./query.yaml -i canary.yaml -f site.yaml --yes")
	require.Zero(t, code, "a playbook that changes nothing needs no gate")
}

func TestResumedRunOnlyFinishesTheHalfDoneHost(t *testing.T) {
	const lookup = `{id: look, action: run-command, on: controller, with: {argv: [test, -e, closed], harmless: true, failed_when: 'false'}}`
	const approval = `{id: gate, action: assert, with: {that: '${steps.look.rc != 0}', attention: true}}`
	s := siteWith(t, "name: a, steps: ["+lookup+", "+approval+"]", "name: b, serial: 1, steps: ["+note+", "+later+"]")
	stopped := s.prepare(runMine + " --yes")
	stopped.Path += "-cut"
	stopped.Args = append([]string{"certbook-cut", "stop", "step-changed m1/note"}, stopped.Args[1:]...)
	stopped.Starts(t)
	stopped.Ends(t)
	require.Empty(t, s.changed("later"))

	s.write("closed", "")
	code, said := s.run("resume --yes")
	require.Equal(t, 3, code)
	require.Contains(t, said, "postponed on m2")
	require.Equal(t, []string{"m1"}, s.changed("note"))
	require.Equal(t, []string{"m1"}, s.changed("later"))
}

func TestPlanOfAResumeSaysThatItPassesAClosedGate(t *testing.T) {
	const closedInPlans = `{id: gate, action: postpone, when: run.dry, with: {reason: not today}}`
	s := siteWith(t, "name: a, serial: 1, steps: ["+closedInPlans+", "+note+", "+later+"]")
	stopped := s.prepare(runMine + " --yes")
	stopped.Path += "-cut"
	stopped.Args = append([]string{"certbook-cut", "stop", "step-changed m1/note"}, stopped.Args[1:]...)
	stopped.Starts(t)
	stopped.Ends(t)

	_, said := s.answer("resume", "yes")
	require.Regexp(t, `(?s)finishes the hosts that are half done.*Run this plan`, said)
}

func TestHostsAreAskedInOrderAndEarlyKeysDoNotCount(t *testing.T) {
	s := siteWith(t, "name: a, steps: ["+question+", "+note+"]")
	p, terminal := s.onTerminal(runMine)
	for _, question := range []string{"Run this plan? [yes/no] ", "m1: Go on? [yes/no] ", "m2: Go on? [yes/no] "} {
		p.Errors.Waits(t, question)
		terminal.Types(t, "yes\nno\nn")
	}
	require.Zero(t, p.Ends(t))
	require.Regexp(t, `(?s)m1: Go on.*m2: Go on`, p.Errors.String())
	require.Equal(t, both, s.changed("note"))
}

func TestCtrlCAtQuestionEndsTheRun(t *testing.T) {
	s := siteWith(t, "name: a, serial: 1, steps: ["+note+", "+question+", "+later+"]")
	p, terminal := s.onTerminal(runMine)
	p.Errors.Waits(t, "Run this plan? [yes/no] ")
	terminal.Types(t, "yes\n")
	p.Errors.Waits(t, "m1: Go on? [yes/no] ")
	p.Interrupts(t, syscall.SIGINT)
	require.Equal(t, 130, p.Ends(t))
	require.Equal(t, []string{"m1"}, s.changed("note"), "nothing is rolled back")
	require.Empty(t, s.changed("later"))

	code, said := s.answer(advised(p.Errors.String(), ""), "yes")
	require.Zero(t, code)
	require.Contains(t, said, "m1: Go on? [yes/no] ")
	require.Equal(t, both, s.changed("later"))
}

func TestNoIsADecision(t *testing.T) {
	const onM2 = `{id: ask, action: confirm, when: 'host.name == "m2"', with: {message: 'Go on?'}}`
	for name, c := range map[string]struct {
		play    string
		code    int
		changed []string
	}{
		"before any change": {"steps: [" + question + ", " + note + "]", 1, nil},
		"after the change":  {"steps: [" + note + ", " + onM2 + "]", 1, nil},
		"for a later host":  {"serial: 1, steps: [" + onM2 + ", " + note + "]", 3, []string{"m1"}},
		"in finally":        {"serial: 1, steps: [" + note + "], finally: [" + question + "]", 3, []string{"m1"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := siteWith(t, "name: a, "+c.play)
			sent, channel := clitest.NotifyChannel(t)
			code, said := s.answer(runMine+" --notify "+channel, "no")
			notification, _ := os.ReadFile(sent) // A run that has changed nothing may send none.
			require.NotContains(t, string(notification), "failed on")
			require.Equal(t, c.code, code)
			require.Equal(t, c.changed, s.changed("note"))
			require.Contains(t, said, "stopped as you answered")
			_, status := s.run("status")
			require.NotRegexp(t, `manual attention|fix the problem|failed`, said+status)

			code, _ = s.answer(advised(said, ""), "yes")
			require.Zero(t, code)
			require.Equal(t, both, s.changed("note"))
		})
	}
}

func TestFailedCleanupAfterNoIsAFailure(t *testing.T) {
	s := siteWith(t, "name: a, steps: ["+question+", "+note+"], finally: [{id: clean, action: run-command, with: {argv: ['false']}}]")
	code, said := s.answer(runMine, "no")
	require.Equal(t, 5, code)
	require.Contains(t, said, "m1, m2: partly changed; failed at step clean")
}

func TestQuestionIsNoWorkForATimer(t *testing.T) {
	s := siteWith(t, "name: a, steps: [{id: ask, action: confirm, with: {message: 'Go on?', unattended: pass}}, "+note+"]")
	s.run(runMine + " --unattended")
	require.Equal(t, both, s.changed("note"))
	code, said := s.run(runMine + " --unattended")
	require.Zero(t, code)
	require.Empty(t, said)
}

func TestAssertionThatGuardsNothingIsACheck(t *testing.T) {
	s := siteWith(t, "name: a, steps: [{id: check, action: assert, with: {that: false, attention: true, message: call us}}]")
	code, said := s.run(runMine + " --unattended")
	require.Equal(t, 3, code)
	require.Contains(t, said, "call us")
}

func TestClosedGateHidesNoFailure(t *testing.T) {
	s := siteWith(t, "name: a, steps: [{place: before_host}, "+note+"], finally: [{place: always_after_host}]")
	s.write("gate.yaml", `{version: 1, insert: [{at: before_host, steps: [
  {id: approved, action: assert, with: {that: false, attention: true, message: it is not approved}}]}]}`)
	s.write("broken.yaml", `{version: 1, insert: [{before: note, steps: [{id: broken, action: assert, with: {that: false}}]}]}`)
	_, said := s.run(runMine + " -f gate.yaml -f broken.yaml --unattended")
	require.Contains(t, said, "the run would fail even if its gates were open")

	s.write("hooks.yaml", `{version: 1, insert: [{at: always_after_host, steps: [
  {id: uncordon, action: run-command, with: {argv: ['false'], harmless: true}}]}]}`)
	s.run(runMine + " -f hooks.yaml --yes")
	_, said = s.run(runMine + " -f gate.yaml -f hooks.yaml --unattended")
	require.Contains(t, said, "uncordon")
}

func TestHookSeesFailureOfEarlierHook(t *testing.T) {
	for onError, want := range map[string]string{"": "true", ", on_error: warn": "false"} {
		t.Run(want, func(t *testing.T) {
			s := siteWith(t, "name: a, steps: [{place: before_host}, "+note+"], finally: [{place: always_after_host}]")
			s.write("hooks.yaml", `{version: 1, insert: [{at: always_after_host, steps: [
  {id: uncordon, action: run-command, with: {argv: ['false'], harmless: true}`+onError+`},
  {id: tell, action: write-file, with: {dest: /told, text: 'failed: ${change.failed}'}}]}]}`)
			s.run(runMine + " -f hooks.yaml --yes")
			told, err := os.ReadFile(s.path("m1/told"))
			require.NoError(t, err)
			require.Equal(t, "failed: "+want, string(told))
		})
	}
}

func TestReplacingDisabledStepWarns(t *testing.T) {
	s := siteWith(t, "name: a, steps: ["+note+"]")
	s.write("off.yaml", "{version: 1, steps: [{id: note, off: we have snapshots}]}")
	warning := regexp.MustCompile(`the step note is replaced, but does not run, because \S*off.yaml:1:\d+ has turned it off`)
	for _, off := range []string{"", ", off: null"} {
		s.write("own.yaml", "{version: 1, steps: [{id: note, action: write-file, with: {dest: /own}"+off+"}]}")
		_, said := s.run(runMine + " -f off.yaml -f own.yaml --yes")
		require.Equal(t, off == "", warning.MatchString(said))
	}
	require.Equal(t, both, s.changed("own"))
}
