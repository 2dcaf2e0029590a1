package engine_test

import (
	"context"
	"testing"

	"certbook/engine"
	"certbook/schema/display"

	"github.com/stretchr/testify/require"
)

// loginAction has the arguments in which the engine looks for passwords, and one in which it does not.
type loginAction struct {
	Argv []string `yaml:"argv"`
	Undo []string `yaml:"undo"`
	Env  []string `yaml:"env"`
	URL  string   `yaml:"url"`
	Note string   `yaml:"note"`
}

func (*loginAction) Check(context.Context, engine.Probe) (engine.Result, error) {
	return engine.Result{}, nil
}

func TestPlanKnowsThePasswordsOfItsCommandsAndAddresses(t *testing.T) {
	for with, want := range map[string]string{
		"argv: [curl, -u, 'ops:two Words', lb]":    "login=REDACTED",
		"undo: [curl, -u, 'ops:two Words', lb]":    "login=REDACTED",
		"env: ['TOKEN=\"two Words\"']":             "login=REDACTED",
		"argv: [lb, --password=two Words]":         "login=REDACTED",
		"env: [PASSWORD=two Words]":                "login=REDACTED",
		`argv: [sh, -c, "lb --token 'two Words'"]`: "login=REDACTED",
		"argv: [sh, -c, TOKEN=two Words]":          "login=two Words",
		`argv: [sh, -c, "grep 'token='two Words"]`: "login=two Words",
		"argv: [echo, 'ops:two Words']":            "login=two Words",
		"note: curl -u 'ops:two Words' lb":         "login=two Words",
		"url: 'https://ops:Words@lb/'":             "login=two REDACTED",
	} {
		c := compiler(t, one("  - {id: a, action: login, with: {"+with+"}}\n"))
		c.Registry["login"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &loginAction{} }}
		plan, err := c.Compile()
		require.NoError(t, err, with)
		require.Equal(t, want, plan.Redact("login=two Words"), with)
	}
}

func TestShownLogTakesPasswordsOnlyFromCommandsOfTheUser(t *testing.T) {
	for action, want := range map[string]string{"wait-for": "REDACTED is wrong", "renew-certs": "hunter2 is wrong"} {
		shown := engine.WithoutPasswords([]engine.Event{
			{Kind: engine.StepFailed, Error: "hunter2 is wrong"},
			{Kind: engine.CommandRun, Action: action, Argv: "curl -u ops:hunter2 lb"},
		})
		require.Equal(t, want, shown[0].Error, action)
		require.Equal(t, "curl -u ops:REDACTED lb", shown[1].Argv, action)
	}
}

func TestShownLogHasOnlyItsOwnPhrases(t *testing.T) {
	logged := []engine.Event{{Findings: []engine.Finding{{What: display.Message("%s is gone", "ca.crt")}}}}
	require.Equal(t, logged, engine.WithoutPasswords(logged))
}
