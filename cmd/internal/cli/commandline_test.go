package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema/advice"
)

func TestSameHosts(t *testing.T) {
	for want, given := range map[string][]string{
		"certbook run": nil,
		"certbook run -i 'my hosts.yaml' -l '!m3' --ssh-config none":                        {"--inventory", "my hosts.yaml", "-l", "!m3", "--ssh-config=none"},
		"certbook run -K -f a.yaml -f b,c.yaml --set 'x=[1, 2]' --set db_password=REDACTED": {"-K", "-f", "a.yaml", "-f", "b,c.yaml", "--set", "x=[1, 2]", "--set", "db_password=hunter2"},
		"certbook run -i m1": {"-i", "m1", "-o", "json", "--all", "--sort", "ends"},
	} {
		cmd := checkCommand(streams{})
		require.NoError(t, cmd.ParseFlags(given))
		require.Equal(t, want, sameWork(cmd.Flags(), "run").String())
	}
	plan := planCommand(streams{})
	require.NoError(t, plan.ParseFlags([]string{"--exchange", "keys", "--diff"}))
	require.Equal(t, "certbook run --exchange keys", sameWork(plan.Flags(), "run").String())
}

func TestViewCommand(t *testing.T) {
	v := advisedCommands{warn: "60d", given: checkCommand(streams{}).Flags()}
	require.Equal(t, "certbook run --set renew_before=60d", v.first("run"), "it renews what check calls due")
}

func TestOldCommandGetsTheThresholdOfTheCheck(t *testing.T) {
	old := advice.Settings{Overlays: []string{"drain.yaml"}, Set: []string{"renew_before=10d"}}
	v := advisedCommands{set: []string{"renew_before=60d"}, given: checkCommand(streams{}).Flags()}
	v.scope.Settings = func(string) advice.Settings { return old }
	require.Equal(t, "certbook run -f drain.yaml --set renew_before=60d", v.first("run"))
}

func TestAdviceKeepsSudo(t *testing.T) {
	t.Setenv("SUDO_USER", "ops")
	for started, want := range map[string]string{
		"/usr/local/bin/certbook check": "sudo certbook repair",
		"/usr/local/bin/certbook":       "sudo certbook repair",
		"/bin/bash":                     "certbook repair",
		"":                              "certbook repair",
	} {
		t.Setenv("SUDO_COMMAND", started)
		require.Equal(t, want, sameWork(checkCommand(streams{}).Flags(), "repair").String(), started)
	}
}
