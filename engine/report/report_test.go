package report_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"testing"
	"time"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

// hostile is a text that a host could send: it ends the line, clears the screen, rings the
// bell, sets the window title with C1 codes and reverses the direction of the text after it.
const hostile = "a\nb\x1b[2J\a\u009b0;x\u202ecod"

const harmless = "a b?[2J??0;x?cod"

func TestHostileTextIsEscaped(t *testing.T) {
	change := engine.Change{Subject: hostile, From: hostile, To: hostile}
	require.Equal(t, harmless+": "+harmless+" -> "+harmless, report.Describe(change))

	var out bytes.Buffer
	p := report.Progress{W: &out, Style: report.Style{Verbose: true}}
	for _, e := range []engine.Event{
		{Kind: engine.HostUnreachable, Host: "m1", Error: hostile},
		{Kind: engine.HostLocked, Host: "m1", Error: hostile},
		{Kind: engine.LockTakenOver, Host: "m1", Message: hostile},
		{Kind: engine.LockLost, Host: "m1", Error: hostile},
		{Kind: engine.StepSkipped, Host: "m1", Step: "s", Message: hostile},
		{Kind: engine.StepPending, Host: "m1", Step: "s", Message: hostile},
		{Kind: engine.StepPlanned, Host: "m1", Step: "s", Changes: []engine.Change{change}},
		{Kind: engine.StepIntent, Host: "m1", Step: "s", Changes: []engine.Change{change, change}},
		{Kind: engine.StepChanged, Host: "m1", Step: "s", Done: []engine.Change{change}},
		{Kind: engine.StepRetry, Host: "m1", Step: "s", Message: "again", Error: hostile},
		{Kind: engine.StepFailed, Host: "m1", Step: "s", Error: hostile},
		{Kind: engine.RevertFailed, Host: "m1", Step: "s", Error: hostile},
		{Kind: engine.CommandRun, Host: "m1", Step: "s", Argv: hostile, Message: hostile},
		{Kind: engine.FileWritten, Host: "m1", Step: "s", Path: hostile},
		{Kind: engine.StepOK, Host: hostile, Step: "s"}, // from a forged log
		{Kind: engine.StepOK, Host: "m1", Step: hostile},
		{Kind: engine.StepOK, Host: "m1", On: hostile, Step: "s"},
		{Kind: engine.RunStarted, Run: hostile, Origin: &engine.Origin{}},
		{Kind: engine.RunStarted, Run: "r", Origin: &engine.Origin{Playbook: hostile}},
		{Kind: engine.PlayStarted, Play: hostile, Hosts: []string{"m1"}},
		{Kind: engine.PlayStarted, Play: "p", Hosts: []string{"m1", hostile}},
		{Kind: engine.Interrupted, Message: hostile},
	} {
		out.Reset()
		p.Emit(e)
		oneHarmlessLine(t, out.String(), e.Kind)
		e.Kind, e.Warnings = engine.StepStarted, []string{hostile}
		out.Reset()
		p.Emit(e)
		oneHarmlessLine(t, out.String(), "warning")
	}

	rep := sample()
	rep.Hosts["m1"].Err = errors.New(hostile)
	for _, s := range rep.Steps["m1"] {
		s.Reason, s.Warnings, s.Changes, s.Done = hostile, []string{hostile}, []engine.Change{change}, []engine.Change{change}
	}
	for _, write := range []func(){
		func() { report.Plan(&out, rep, report.Style{}) },
		func() { report.Result(&out, rep, report.Style{}) },
	} {
		out.Reset()
		write()
		require.Contains(t, out.String(), harmless)
		require.NotContains(t, out.String(), "\nb")
		require.NotRegexp(t, `[^\n\x20-\x7e]`, out.String())
	}
}

// TestJSONEscapes checks that control characters, as in a certificate's subject, are escaped
// but not removed, so that programs get the original text.
func TestJSONEscapes(t *testing.T) {
	const all = hostile + "\x7f\u2028\u2066\U000e0041é"
	var out bytes.Buffer
	require.NoError(t, report.WriteJSON(&out, map[string]string{all: all}, "  "))
	require.NotRegexp(t, `[^\n\x20-\x7eé]`, out.String())
	var back map[string]string
	require.NoError(t, json.Unmarshal(out.Bytes(), &back))
	require.Equal(t, map[string]string{all: all}, back)

	rep := sample()
	rep.Steps["m1"][0].Done[0].Subject, rep.Hosts["m1"].Err = hostile, errors.New(hostile)
	out.Reset()
	require.NoError(t, report.JSON(&out, rep))
	require.NotRegexp(t, `[^\n\x20-\x7e]`, out.String())
}

func oneHarmlessLine(t *testing.T, text string, kind engine.Kind) {
	t.Helper()
	require.Contains(t, text, harmless, kind)
	require.Regexp(t, `\A[\x20-\x7e]+\n\z`, text, kind)
}

// sample is a run on two hosts that failed on the first.
func sample() *engine.Report {
	return &engine.Report{
		Run:     engine.RunInfo{ID: "R", Started: time.Date(2026, 11, 24, 8, 0, 0, 0, time.UTC)},
		Outcome: engine.OutcomePartial, Err: errors.New("m1: two: broken"), Left: []string{"m1/two", "m2/one", "m2/two"},
		Order: []string{"m1", "m2"},
		Hosts: map[string]*engine.HostReport{
			"m1": {Outcome: engine.OutcomePartial, Err: errors.New("two: broken")},
			"m2": {Outcome: engine.OutcomeNotReached},
		},
		Steps: map[string][]*engine.StepReport{
			"m1": {
				{ID: "one", Action: "run-command", Verb: "run", Object: "command", Status: "changed", Done: []engine.Change{{Subject: "touch f", From: "", To: "run"}}, Duration: 1500 * time.Millisecond},
				{ID: "two", Action: "assert", Effect: engine.Reads, Status: "failed", Reason: "broken"},
			},
			"m2": {{ID: "look", Action: "assert", Effect: engine.Reads, Status: "ok"}},
		},
	}
}

func TestResult(t *testing.T) {
	var out bytes.Buffer
	report.Result(&out, sample(), report.Style{})
	require.Equal(t, `run R: failed on m1
m1: partly changed; failed at step two
m2: not started
  ran  touch f on m1
`, out.String())
	out.Reset()
	report.Result(&out, sample(), report.Style{Verbose: true})
	require.Contains(t, out.String(), `m1: failed, some changes remain
  one                    touch f: run
  two                    failed: broken
m2: not started
run R: failed`)

	rep := sample()
	rep.Outcome, rep.Left = engine.OutcomeInterrupted, []string{"m2/one"}
	rep.Hosts["m1"].Outcome = engine.OutcomeOK
	rep.Hosts["m2"].Outcome = engine.OutcomeInterrupted
	out.Reset()
	report.Result(&out, rep, report.Style{Color: true})
	require.Contains(t, out.String(), "m1: \x1b[38;5;64mok\x1b[0m\n")
	require.Contains(t, out.String(), "m2: \x1b[38;5;166mnot started\x1b[0m\n")
	rep.Steps["m2"] = rep.Steps["m1"]
	out.Reset()
	report.Result(&out, rep, report.Style{Color: true})
	require.Contains(t, out.String(), "m2: \x1b[38;5;166mpartly changed\x1b[0m\n")

	rep = &engine.Report{Run: engine.RunInfo{ID: "R"}, Outcome: engine.OutcomeOK, Order: []string{"m2"},
		Hosts: map[string]*engine.HostReport{"m2": {Outcome: engine.OutcomeOK}}, Steps: sample().Steps}
	out.Reset()
	report.Result(&out, rep, report.Style{})
	require.Equal(t, "run R: ok, nothing to change on 1 host\n", out.String())
}

// TestFindings checks that a problem which several hosts share is printed once.
func TestFindings(t *testing.T) {
	rep := sample()
	old, odd := engine.Finding{What: "sni.crt expires soon", Cure: "replace it"}, engine.Finding{What: "the clock\nis late", Cure: "set it"}
	rep.Hosts["m1"].Findings, rep.Hosts["m2"].Findings = []engine.Finding{old}, []engine.Finding{odd, old}
	for _, write := range []func(io.Writer, *engine.Report, report.Style){report.Plan, report.Result} {
		var out bytes.Buffer
		write(&out, rep, report.Style{})
		require.Contains(t, out.String(), `Needs attention:
  m1, m2: sni.crt expires soon
      replace it
  m2: the clock is late
      set it
`)
	}
	var out bytes.Buffer
	require.NoError(t, report.JSON(&out, rep))
	require.Contains(t, out.String(), `"cure": "replace it"`)
}

func TestJSON(t *testing.T) {
	var out bytes.Buffer
	require.NoError(t, report.JSON(&out, sample()))
	var doc map[string]any
	require.NoError(t, json.Unmarshal(out.Bytes(), &doc))
	require.Equal(t, map[string]any{
		"apiVersion": "certbook/v1", "run": "R", "plan": false, "started": "2026-11-24T08:00:00Z", "outcome": "partial",
		"error": "m1: two: broken", "left": []any{"m1/two", "m2/one", "m2/two"},
		"hosts": []any{
			map[string]any{"name": "m1", "outcome": "partial", "error": "two: broken", "steps": []any{
				map[string]any{"id": "one", "action": "run-command", "status": "changed", "ms": 1500.0,
					"done": []any{map[string]any{"subject": "touch f", "to": "run"}}},
				map[string]any{"id": "two", "action": "assert", "status": "failed", "reason": "broken", "ms": 0.0},
			}},
			map[string]any{"name": "m2", "outcome": "not-reached", "steps": []any{
				map[string]any{"id": "look", "action": "assert", "status": "ok", "ms": 0.0},
			}},
		},
	}, doc)
}

func TestProgress(t *testing.T) {
	var out bytes.Buffer
	p := report.Progress{W: &out, Times: true}
	at := time.Date(2026, 11, 24, 8, 0, 0, 5e6, time.FixedZone("", 3600))
	for _, e := range []engine.Event{
		{Kind: engine.RunStarted, Run: "R", Hosts: []string{"m1", "master-2"}, Origin: &engine.Origin{Playbook: "renew"}},
		{Kind: engine.PlayStarted, Play: "one", Hosts: []string{"m1", "master-2"}},
		{Kind: engine.StepStarted, Host: "m1", Step: "s"},                        // no line
		{Kind: engine.StepSkipped, Host: "m1", Step: "s", Message: "not needed"}, // only with Verbose
		{Kind: engine.StepOK, Host: "m1", Step: "s", Warnings: []string{"late"}},
		{Kind: engine.StepChanged, Host: "master-2", Step: "s", Millis: 1234, Done: []engine.Change{{Subject: "a"}, {Subject: "b"}}},
	} {
		e.Time = at
		p.Emit(e)
	}
	require.Equal(t, `07:00:00.005Z run R of renew on 2 hosts
07:00:00.005Z play one on m1, master-2
07:00:00.005Z   m1        s                      ok
07:00:00.005Z   m1        s                      warning  late
07:00:00.005Z   master-2  s                      changed  a, b, in 1.23s
`, out.String())
}

// TestProgressLines checks lines that depend on the width, on how much has changed, or on what
// matters most.
func TestProgressLines(t *testing.T) {
	many := make([]engine.Change, 13)
	for i := range many {
		many[i].Subject = string(rune('a' + i))
	}
	long := engine.Event{Kind: engine.StepFailed, Host: "m1", Step: "s", Error: "no space left"}
	const fits = "  m1  s                      failed  no space left\n"
	for _, c := range []struct {
		p    report.Progress
		e    engine.Event
		want string
	}{
		{report.Progress{Style: report.Style{Width: len(fits) - 1}}, long, fits},
		{report.Progress{Style: report.Style{Width: len(fits) - 2}}, long, "  m1  s                      failed\n      no space left\n"},
		{report.Progress{Brief: true}, long, fits},
		{report.Progress{Brief: true}, engine.Event{Kind: engine.StepOK, Host: "m1", Step: "s", Warnings: []string{"late"}}, "  m1  s                      warning  late\n"},
		{report.Progress{}, engine.Event{Kind: engine.StepFailed, Host: "m1", Step: "s", Error: "no route", Tolerated: true}, "  m1  s                      failed  no route; the run continues\n"},
		{report.Progress{}, engine.Event{Kind: engine.StepChanged, Host: "m1", Step: "s", Millis: 20}, "  m1  s                      changed  in 20ms\n"},
		{report.Progress{}, engine.Event{Kind: engine.StepPlanned, Host: "m1", Step: "s", Changes: many}, "  m1  s                      would change  a, b, c, d, e, f, g, h, i, j, k, l, and 1 more\n"},
		{report.Progress{}, engine.Event{Kind: engine.StepPlanned, Host: "m1", Step: "s", Changes: []engine.Change{{Subject: "a", From: "due"}}}, "  m1  s                      would change  a: due\n"},
		{report.Progress{}, engine.Event{Kind: engine.RunStarted, Run: "R"}, ""},
	} {
		var out bytes.Buffer
		c.p.W = &out
		c.p.Emit(engine.Event{Kind: engine.RunStarted, Hosts: []string{"m1"}})
		c.p.Emit(c.e)
		require.Equal(t, c.want, out.String())
	}
}

// TestInterruptedHosts says which hosts an interrupted run may have changed.
func TestInterruptedHosts(t *testing.T) {
	for status, want := range map[engine.Status]string{
		engine.StatusChanged: "partly changed", engine.StatusFailed: "partly changed",
		engine.StatusReverted: "partly changed", engine.StatusSkipped: "not started",
	} {
		rep := sample()
		rep.Outcome, rep.Hosts["m1"].Outcome = engine.OutcomeInterrupted, engine.OutcomeInterrupted
		rep.Steps["m1"] = []*engine.StepReport{{ID: "one", Status: status}}
		var out bytes.Buffer
		report.Result(&out, rep, report.Style{})
		require.Regexp(t, "\nm1(, m2)?: "+want+"\n", out.String(), status)
	}
}

// TestProgressFits wraps a detail that does not fit after the time, the host and the step.
func TestProgressFits(t *testing.T) {
	e := engine.Event{Kind: engine.StepFailed, Host: "m1", Step: "renew", Error: "kubeadm: exit status 1"}
	for times, want := range map[bool]string{false: "  m1  renew                  failed  kubeadm: exit status 1\n", true: "00:00:00.000Z   m1  renew                  failed\n      kubeadm: exit status 1\n"} {
		var out bytes.Buffer
		p := report.Progress{W: &out, Style: report.Style{Width: 60}, Times: times}
		p.Emit(e)
		require.Equal(t, want, out.String())
	}
}
