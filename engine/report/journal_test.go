package report_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

const (
	saveScript = "set -eu\nif :; then\n\tcp -- \"$1\" 'old'\nfi\n"
	lookScript = "stat -- \"$@\"" // The first releases had no line break at the end.
)

// journal returns what the journal has between the start of a run and its end.
func journal(t *testing.T, style report.Style, events ...engine.Event) string {
	t.Helper()
	origin := &engine.Origin{
		User: "kim as root", Machine: "desk", Version: "0.10.0-dev+b840112", Playbook: "renew", Resumes: "Q",
		Invocation: &engine.Invocation{Inventory: "/hosts.yaml", Set: []string{"force=true"}},
	}
	events = append([]engine.Event{{Kind: engine.RunStarted, Run: "R", Hosts: []string{"m1", "m2"}, Origin: origin}}, events...)
	for i := range events {
		events[i].Time = time.Date(2026, 11, 24, 8, 0, 0, 0, time.FixedZone("", 3600))
	}
	var out bytes.Buffer
	report.Journal(&out, events, style)
	rest, found := strings.CutPrefix(out.String(), `run R of renew on m1, m2
  started by  kim as root on desk
  started at  2026-11-24 07:00:00 UTC
  version     0.10.0
  inventory   /hosts.yaml
  variables   force=true
  resumes     Q
`)
	require.True(t, found, out.String())
	return rest
}

// inStep returns events as those of a step on a host, after the one with which it starts.
func inStep(host, step, action string, events ...engine.Event) []engine.Event {
	events = append([]engine.Event{{Kind: engine.StepStarted}}, events...)
	for i := range events {
		events[i].Host, events[i].Step, events[i].Action = host, step, action
	}
	return events
}

func ran(effect string, c engine.Command) engine.Event {
	return engine.Event{Kind: engine.CommandRun, Effect: effect, Argv: c.Line(), Message: c.Purpose}
}

func wrote(file string) engine.Event { return engine.Event{Kind: engine.FileWritten, Path: file} }

func renewalEvents(host string) []engine.Event {
	look := ran("reads", engine.Script("look at the files", lookScript, "/etc/a.crt"))
	return inStep(host, "renew", "renew-certs",
		look,
		engine.Event{Kind: engine.StepIntent, Changes: []engine.Change{{Subject: "a"}}},
		ran("changes", engine.Script("save the old version", saveScript, "/etc/a b.crt")),
		wrote("/etc/kubernetes/pki/a.crt"), wrote("/etc/kubernetes/admin.conf"), wrote("/var/lib/list"),
		ran("changes", engine.Command{Argv: []string{"systemctl", "restart", "kubelet"}}),
		look,
		engine.Event{Kind: engine.StepChanged, Done: []engine.Change{{Subject: "a"}}, Millis: 20})
}

func TestJournalHasTheChangesOfEachHostTogether(t *testing.T) {
	events := inStep("m1", "expiry", "check-expiry", engine.Event{Kind: engine.StepOK})
	for i, e := range renewalEvents("m1") {
		events = append(events, e, renewalEvents("m2")[i])
	}
	const changes = `renew: changed a, in 20ms
           save the old version
           write 2 files below /etc/kubernetes
           write /var/lib/list
           $ systemctl restart kubelet
`
	events = append(events, engine.Event{Kind: engine.RunFinished, Outcome: engine.OutcomeOK})
	require.Equal(t, "07:00:00 m1 "+changes+"07:00:00 m2 "+changes+"07:00:00 run ended: ok\n", journal(t, report.Style{}, events...))
}

func TestJournalShortensOnlyItsOwnCommands(t *testing.T) {
	long := strings.Repeat("x", 200)
	failed := ran("changes", engine.Command{Argv: []string{"sh", "-c", "echo " + long + "\nfalse", "sh"}})
	failed.Code = 1
	text := journal(t, report.Style{Width: 80}, inStep("m1", "hook", "run-command", failed, engine.Event{Kind: engine.StepFailed, Error: "no"})...)
	require.Equal(t, "07:00:00 m1 hook: failed: no\n           $ sh -c 'echo "+long+"\n             false' sh  # exit status 1\n", text)

	for _, own := range []engine.Command{{Argv: []string{"kubectl", long}}, engine.Script("copy "+long, saveScript)} {
		text = journal(t, report.Style{}, inStep("m1", "s", "renew-certs", ran("changes", own), engine.Event{Kind: engine.StepChanged})...)
		require.Regexp(t, `\n.{157}\.\.\.\n$`, text)
	}
}

func TestJournalLinesOfGatesAndOtherEvents(t *testing.T) {
	asked := engine.Event{Kind: engine.StepIntent, Changes: []engine.Change{{Subject: "confirmation", To: "asked: Go on?"}}}
	for want, events := range map[string][]engine.Event{
		"m1 s: gate passed by kim as root: asked: Go on?": inStep("m1", "s", "confirm", asked, engine.Event{Kind: engine.StepChanged}),
		"m1 s: gate open":                   inStep("m1", "s", "assert", engine.Event{Kind: engine.StepOK, Guards: "run"}),
		"m1 s: gate closed: it is Friday":   inStep("m1", "s", "postpone", engine.Event{Kind: engine.StepOK, Message: "not now: it is Friday"}),
		"m1 s: skipped disabled: no":        inStep("m1", "s", "assert", engine.Event{Kind: engine.StepSkipped, Disabled: true, Message: "disabled: no"}),
		"m1 s: unfinished a":                inStep("m1", "s", "renew-certs", engine.Event{Kind: engine.StepIntent, Changes: []engine.Change{{Subject: "a"}}}),
		"m1 s: ok\n           warning: w":   inStep("m1", "s", "assert", engine.Event{Kind: engine.StepOK, Warnings: []string{"w"}}),
		"m1: lock taken over: by force":     {{Kind: engine.LockTakenOver, Host: "m1", Message: "by force"}},
		"run: interrupted: no further step": {{Kind: engine.Interrupted, Message: "no further step"}},

		"m1 s: changed GET a: sent": inStep("m1", "s", "http-request",
			engine.Event{Kind: engine.StepIntent, Changes: []engine.Change{{Subject: "GET a", To: "sent"}}}, engine.Event{Kind: engine.StepChanged}),
		"m1 s: gate passed with a warning\n           warning: w": inStep("m1", "s", "maintenance-window",
			engine.Event{Kind: engine.StepOK, Guards: "run", Warnings: []string{"w"}}),
	} {
		require.Equal(t, "07:00:00 "+want+"\n", journal(t, report.Style{}, events...))
	}
}

func TestVerboseJournalHasEachScriptOnce(t *testing.T) {
	text := journal(t, report.Style{Verbose: true}, append(renewalEvents("m1"), renewalEvents("m2")...)...)
	require.Equal(t, 4, strings.Count(text, "exit 0  look at the files (script 1): /etc/a.crt\n"))
	require.Equal(t, 2, strings.Count(text, "exit 0  save the old version (script 2): '/etc/a b.crt'\n"))
	require.Equal(t, 1, strings.Count(text, "| stat -- \"$@\"\n"))
	require.Contains(t, text, "      script 2:\n      | set -eu\n      | if :; then\n      |   cp -- \"$1\" 'old'\n      | fi\n")
}

func TestJournalOfALogWithoutEffectsAndPurposes(t *testing.T) {
	users := engine.Command{Argv: []string{"sh", "-c", "drain\n", "sh"}}
	events := append(renewalEvents("m1"), inStep("m1", "hook", "run-command",
		engine.Event{Kind: engine.StepIntent, Changes: []engine.Change{{Subject: users.Line()}}},
		ran("", users),
		engine.Event{Kind: engine.StepChanged})...)
	for i := range events {
		events[i].Effect, events[i].Message = "", ""
	}
	require.Equal(t, `07:00:00 m1 renew: changed a, in 20ms
           run a script
           write 2 files below /etc/kubernetes
           write /var/lib/list
           $ systemctl restart kubelet
07:00:00 m1 hook: changed in 0s
           $ sh -c 'drain
             ' sh
`, journal(t, report.Style{}, events...))
	require.Equal(t, 1, strings.Count(journal(t, report.Style{Verbose: true}, events...), "stat --"))
}

func TestJournalEscapesHostileText(t *testing.T) {
	events := inStep(hostile, hostile, "run-command",
		ran("changes", engine.Command{Argv: []string{hostile}}),
		ran("changes", engine.Script(hostile, hostile+"\n", hostile)),
		wrote(hostile),
		engine.Event{Kind: engine.StepFailed, On: hostile, Error: hostile, Printed: hostile, Warnings: []string{hostile}})
	for _, isVerbose := range []bool{false, true} {
		text := journal(t, report.Style{Verbose: isVerbose}, events...)
		require.Contains(t, text, harmless)
		require.NotRegexp(t, `[\x00-\x09\x0b-\x1f\x{202e}]`, text)
	}
}

func TestAccountHasTheCommandOfAKilledRun(t *testing.T) {
	events := inStep("m1", "s", "run-command", engine.Event{Kind: engine.StepIntent, Changes: []engine.Change{{Subject: "drain m1"}}})
	events = append(events, engine.Event{Kind: engine.RunStarted, Origin: &engine.Origin{}})
	events = append(events, inStep("m1", "s", "run-command", engine.Event{Kind: engine.StepChanged, Message: "as --done says"})...)
	require.Equal(t, []report.Line{
		{Label: "00:00:00 m1 s (unfinished)", Text: "drain m1"},
		{Label: "00:00:00 m1 s (not run)", Text: "as --done says"},
	}, report.NewAccount(engine.Origin{}, events).Commands)
}
