package engine

import (
	"errors"
	"testing"

	"certbook/engine/internal/secret"

	"github.com/stretchr/testify/require"
)

// secretAndPassword returns a set with the encrypted secret sealed-Word, and hunter2 as the value of lb_password.
func secretAndPassword() *secret.Set {
	s := new(secret.Set)
	s.Add("sealed-Word")
	s.AddVariable("lb_password", "hunter2")
	return s
}

// passwordInResults has, by action, what becomes of hunter2 in changes and outputs. A rollback reads those of copy-file.
var passwordInResults = map[string]string{
	"run-command":  "REDACTED",
	"wait-for":     "REDACTED",
	"http-request": "REDACTED",
	"confirm":      "REDACTED",
	"copy-file":    "hunter2",
}

func TestEventHidesPasswordsExceptInWhatARollbackReads(t *testing.T) {
	for action, inResult := range passwordInResults {
		event := func(prose, result string) Event {
			return Event{
				Action: action, Message: prose, Error: prose, Printed: prose, Argv: prose,
				Warnings: []string{prose}, Findings: []Finding{{What: prose}},
				Path: result, Changes: []Change{{Subject: result}}, Done: []Change{{Subject: result}},
				Removed: []string{result}, NotStarted: map[string][]string{"etcd": {result}},
			}
		}
		logged := eventWithout(secretAndPassword(), event("sealed-Word hunter2", "sealed-Word hunter2"))
		want := event("*** REDACTED", "*** "+inResult)
		want.Redacted = map[string]int{"REDACTED": 22, "hunter2": 17}[inResult]
		require.Equal(t, want, logged, action)
	}
}

func TestLoggedOutputsOfACommandHaveNoPassword(t *testing.T) {
	outputs := map[string]any{"stdout": "got hunter2", "stderr": "sealed-Word", "rc": 0}
	for action, want := range map[string]map[string]any{
		"run-command": {"stdout in parts": []any{"got ", "vars.lb_password#1", ""}, "rc": 0},
		"copy-file":   {"stdout": "got hunter2", "rc": 0},
	} {
		require.Equal(t, want, eventWithout(secretAndPassword(), Event{Action: action, Outputs: outputs}).Outputs, action)
	}
	require.Len(t, outputs, 3, "later steps get all outputs")
}

func TestLoggedFlagsHaveTheMarkThatALaterRunRefuses(t *testing.T) {
	origin := func(set ...string) *Origin {
		return &Origin{User: "kim", Invocation: &Invocation{Playbook: "renew", Set: set}}
	}
	given := origin("force=true", "word=sealed-Word", "login=ops:hunter2")
	logged := eventWithout(secretAndPassword(), Event{Origin: given})
	require.Equal(t, origin("force=true", "word=REDACTED", "login=ops:REDACTED"), logged.Origin)
	require.Equal(t, 2, logged.Redacted)
	require.Equal(t, origin("force=true", "word=sealed-Word", "login=ops:hunter2"), given)

	plan := Plan{secrets: secretAndPassword()}
	require.Equal(t, "word=REDACTED", plan.Redact("word=sealed-Word"), "a suggested command has the same mark")
	require.Equal(t, &Origin{User: "kim"}, eventWithout(secretAndPassword(), Event{Origin: &Origin{User: "kim"}}).Origin)
}

func TestReportHidesPasswordsExceptInNames(t *testing.T) {
	for action, inResult := range passwordInResults {
		report := func(prose, name, result string) *Report {
			step := &StepReport{
				Action: action, Reason: prose, Printed: prose, Subject: prose, Withheld: prose, SavesIn: prose,
				Changes: []Change{{Subject: prose}}, Done: []Change{{Subject: prose}},
				Removed: []string{prose}, Warnings: []string{prose},
				Restarts: []string{name}, Outputs: map[string]any{"stdout": result},
			}
			return &Report{
				Order: []string{"m1"}, Err: errors.New(prose), Warnings: []string{prose},
				Hosts:   map[string]*HostReport{"m1": {Err: errors.New(prose), Findings: []Finding{{What: prose}}}},
				Steps:   map[string][]*StepReport{"m1": {step}},
				LeftOut: &Report{Warnings: []string{prose}},
			}
		}
		const both = "sealed-Word hunter2"
		rep := report(both, both, both)
		rep.remove(secretAndPassword())
		require.Equal(t, report("*** REDACTED", "*** hunter2", "*** "+inResult), rep, action)
	}
}

func TestPlanNamesOnceEachVariableThatItHidesByName(t *testing.T) {
	for name, step := range map[string]StepReport{
		"subject":  {Subject: "login hunter2"},
		"withheld": {Withheld: "login hunter2"},
		"printed":  {Printed: "login hunter2"},
		"reason":   {Reason: "login hunter2"},
		"changes":  {Changes: []Change{{To: "login hunter2"}}},
	} {
		rep := &Report{
			Run:   RunInfo{Plan: true},
			Order: []string{"m1", "m2", "m3"},
			Steps: map[string][]*StepReport{"m1": {{}}, "m2": {{}, new(step)}, "m3": {{}, new(step)}},
		}
		rep.remove(secretAndPassword())
		require.Len(t, rep.Warnings, 1, name)
		require.Contains(t, rep.Warnings[0], "the value of lb_password is shown as REDACTED because of that name", name)
	}
}
