package report_test

import (
	"slices"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

// accountOf returns the account of a run with the events of some steps.
func accountOf(steps ...[]engine.Event) report.Account {
	started := engine.Event{Kind: engine.RunStarted, Origin: &engine.Origin{User: "kim"}}
	return report.NewAccount(engine.Origin{}, append([]engine.Event{started}, slices.Concat(steps...)...))
}

func disabledStep(host, step, reason string) []engine.Event {
	return inStep(host, step, "assert", engine.Event{Kind: engine.StepSkipped, Disabled: true, Message: "disabled: " + reason})
}

func intends(subject, to string) engine.Event {
	return engine.Event{Kind: engine.StepIntent, Changes: []engine.Change{{Subject: subject, To: to}}}
}

func exited(code int, effect string, argv ...string) engine.Event {
	e := ran(effect, engine.Command{Argv: argv})
	e.Code = code
	return e
}

func TestAccountNamesEachDisabledStepWithItsHostsAndReason(t *testing.T) {
	account := accountOf(
		disabledStep("m2", "verify", "too slow"),
		disabledStep("m1", "verify", "too slow"),
		disabledStep("m1", "backup", "no space"),
		disabledStep("m3", "verify", "no route"),
		disabledStep("m2", "verify", "too slow"), // A resume logs the step again.
	)
	require.Equal(t, report.Account{Inputs: []report.Line{}, TurnedOff: []report.Line{
		{Label: "verify on m1, m2", Text: "too slow"},
		{Label: "backup on m1", Text: "no space"},
		{Label: "verify on m3", Text: "no route"},
	}}, account)
}

func TestOnlyAConditionThatIsAlwaysFalseTurnsAStepOff(t *testing.T) {
	for message, isOff := range map[string]bool{
		"condition is false: false":      true,
		"condition is false: vars.drain": false,
	} {
		events := inStep("m1", "drain", "assert", engine.Event{Kind: engine.StepSkipped, Message: message})
		require.Equal(t, isOff, len(accountOf(events).TurnedOff) == 1, message)
		require.Equal(t, isOff, strings.Contains(journal(t, report.Style{}, events...), "m1 drain: skipped"), message)

		var out strings.Builder
		rep := planReport([]string{"m1"})
		rep.Steps["m1"] = []*engine.StepReport{{ID: "drain", Status: engine.StatusSkipped, Reason: message}}
		report.Result(&out, rep, report.Style{})
		require.Equal(t, isOff, strings.Contains(out.String(), "turned off"), message)
	}
}

func TestResultNamesTheDisabledStepsEvenIfNothingHasChanged(t *testing.T) {
	rep := planReport([]string{"m1", "m2", "m3"})
	for _, host := range rep.Order {
		rep.Steps[host] = []*engine.StepReport{{ID: "expiry", Status: engine.StatusOK}}
	}
	off := &engine.StepReport{ID: "verify", Status: engine.StatusSkipped, Disabled: true, Reason: "disabled: too slow"}
	rep.Steps["m2"] = append(rep.Steps["m2"], off)
	rep.Steps["m3"] = append(rep.Steps["m3"], off)
	var out strings.Builder
	report.Result(&out, rep, report.Style{})
	require.Regexp(t, `nothing to change on 3 hosts\n +turned off +verify .*m2, m3\)?\n$`, out.String())
}

func TestAccountSaysWhatHasHappenedAtEachGate(t *testing.T) {
	for name, c := range map[string]struct {
		action string
		end    engine.Event
		want   string // It is "" for a step that is no gate.
	}{
		"open": {"assert", engine.Event{Kind: engine.StepOK, Guards: "run"}, "gate open"},
		"closed": {
			"postpone", engine.Event{Kind: engine.StepOK, Message: "not now: it is Friday"},
			"gate closed: it is Friday",
		},
		"refused": {
			"assert", engine.Event{Kind: engine.StepFailed, Guards: "play", Error: "no ticket"},
			"failed no ticket",
		},
		"declined":  {"confirm", engine.Event{Kind: engine.StepFailed, Error: "declined"}, "failed declined"},
		"confirmed": {"confirm", engine.Event{Kind: engine.StepChanged}, "gate passed by kim: asked: Go on?"},
		"with warning": {
			"assert", engine.Event{Kind: engine.StepOK, Guards: "run", Warnings: []string{"a", "b"}},
			"gate passed with a warning a; b",
		},

		"a step that fails":    {"assert", engine.Event{Kind: engine.StepFailed, Error: "no"}, ""},
		"a step that succeeds": {"assert", engine.Event{Kind: engine.StepOK}, ""},
		"a step held back":     {"confirm", engine.Event{Kind: engine.StepSkipped, Guards: "run"}, ""},
	} {
		gates := accountOf(inStep("m1", "s", c.action, intends("confirmation", "asked: Go on?"), c.end)).Gates
		if c.want == "" {
			require.Empty(t, gates, name)
			continue
		}
		require.Len(t, gates, 1, name)
		require.Equal(t, "00:00:00 m1 s", gates[0].Label, name)
		require.Equal(t, strings.Fields(c.want), strings.Fields(gates[0].Text), name)
	}
}

func TestWaitForAnExternalCAIsNoOpenGate(t *testing.T) {
	for play, count := range map[string]int{"requests": 0, "mine": 1} {
		events := inStep("m1", "signed", "assert", engine.Event{Kind: engine.StepOK, Play: play, Guards: "run"})
		require.Len(t, accountOf(events).Gates, count, play)
	}
}

func TestResumeDoesNotTakeOverTheGatesAndCommandsOfTheRunBeforeIt(t *testing.T) {
	confirmed := inStep("m1", "go", "confirm", intends("confirmation", "yes"), engine.Event{Kind: engine.StepChanged})
	account := accountOf(
		confirmed,
		inStep("m1", "drain", "run-command", intends("drain m1", "")),
		[]engine.Event{{Kind: engine.RunStarted, Origin: &engine.Origin{User: "jane"}}},
		confirmed,
		inStep("m1", "drain", "run-command", exited(0, "changes", "drain", "m1"), engine.Event{Kind: engine.StepChanged}),
	)
	require.Equal(t, []report.Line{
		{Label: "00:00:00 m1 go", Text: "gate passed by kim: yes"},
		{Label: "00:00:00 m1 go", Text: "gate passed by jane: yes"},
	}, account.Gates)
	require.Equal(t, []report.Line{
		{Label: "00:00:00 m1 drain (unfinished)", Text: "drain m1"},
		{Label: "00:00:00 m1 drain (changed)", Text: "$ drain m1"},
	}, account.Commands)
}

func TestAccountHasEachCommandAndRequestOfTheUser(t *testing.T) {
	ok, changed := engine.Event{Kind: engine.StepOK}, engine.Event{Kind: engine.StepChanged}
	ping := func(code int) engine.Event { return exited(code, "reads", "ping", "lb") }
	for name, c := range map[string]struct {
		action       string
		events       []engine.Event
		ending, want string
	}{
		"a query":      {"run-command", []engine.Event{ping(0), ok}, "ok", "$ ping lb"},
		"two commands": {"run-command", []engine.Event{ping(0), exited(0, "reads", "id"), ok}, "ok", "$ ping lb\n$ id"},
		"a request": {
			"http-request", []engine.Event{intends("POST https://lb/", "sent"), changed},
			"changed", "POST https://lb/",
		},
		"a repeated query": {
			"wait-for", []engine.Event{ping(1), ping(1), ping(0), ok},
			"ok", "$ ping lb  # exit status 1\n$ ping lb",
		},
		"a command that fails": {
			"run-command", []engine.Event{intends("drain", ""), exited(2, "changes", "drain"), {Kind: engine.StepFailed}},
			"failed", "$ drain  # exit status 2",
		},
		"a command that is undone": {
			"run-command", []engine.Event{exited(0, "changes", "uncordon"), {Kind: engine.StepReverted}},
			"reverted", "$ uncordon",
		},
	} {
		want := []report.Line{{Label: "00:00:00 m1 s (" + c.ending + ")", Text: c.want}}
		require.Equal(t, want, accountOf(inStep("m1", "s", c.action, c.events...)).Commands, name)
	}
}

func TestAccountLeavesOutCertbooksOwnCommands(t *testing.T) {
	script := ran("changes", engine.Script("save the old version", saveScript))
	account := accountOf(renewalEvents("m1"), inStep("m1", "s", "run-command", script, engine.Event{Kind: engine.StepOK}))
	require.Empty(t, account.Commands)
}

func TestAccountNamesWhatARunWasStartedWith(t *testing.T) {
	given := &engine.Invocation{
		Playbook: "/site/mine.yaml", Cluster: "prod", Inventory: "/site/a.yaml", Limit: "m1", SavedPlan: "/site/plan.json",
		HostChoice:   engine.HostChoice{MoreInventories: []string{"/site/b.yaml"}},
		SiteOverlays: []string{"/site/fleet.yaml"}, Overlays: []string{"/site/drain.yaml"},
		Vars: []string{"/site/vars.yaml"}, Set: []string{"force=true"},
	}
	documents := map[string]string{}
	const names = "mine.yaml a.yaml b.yaml fleet.yaml drain.yaml vars.yaml <hooks> steps.yaml rain.yaml"
	for name := range strings.FieldsSeq(names) {
		documents[name] = "hash"
	}
	require.Equal(t, []report.Line{
		{Label: "playbook", Text: "/site/mine.yaml"},
		{Label: "cluster", Text: "prod"},
		{Label: "inventory", Text: "/site/a.yaml, /site/b.yaml"},
		{Label: "limit", Text: "m1"},
		{Label: "overlays", Text: "/site/fleet.yaml, /site/drain.yaml"},
		{Label: "also read", Text: "rain.yaml, steps.yaml"},
		{Label: "variables", Text: "/site/vars.yaml, force=true"},
		{Label: "saved plan", Text: "/site/plan.json"},
	}, report.NewAccount(engine.Origin{Invocation: given, Documents: documents}, nil).Inputs)

	builtIn := &engine.Invocation{Playbook: "renew", Expect: "/site/plan.json"}
	want := []report.Line{{Label: "saved plan", Text: "/site/plan.json"}}
	require.Equal(t, want, report.NewAccount(engine.Origin{Invocation: builtIn}, nil).Inputs)
}

func TestAccountHasACommandThatWasDeclaredDone(t *testing.T) {
	declared := engine.Event{Kind: engine.StepChanged, Message: "done by hand"}
	want := []report.Line{{Label: "00:00:00 m1 drain (not run)", Text: "done by hand"}}
	require.Equal(t, want, accountOf(inStep("m1", "drain", "run-command", declared)).Commands)
}
