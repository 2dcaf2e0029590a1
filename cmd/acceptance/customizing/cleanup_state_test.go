//go:build full

package customizing_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestExamplesRestoreTheStateThatTheyFound(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"ready", "maint"} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			s := clitest.NewCustomized(t)
			nodetest.Put(t, s.Site, "{version: 1, steps: [{id: uncordon, retry: null}, {id: return, retry: null}]}", 0o600)
			nodetest.Put(t, s.Dir+"/admin_state", state, 0o600)
			if state == "maint" {
				nodetest.Put(t, s.Dir+"/cordoned", "", 0o600)
			}
			const examples = "../../../playbooks/examples/"
			run := []string{
				"run", "--yes", "-i", s.Inventory, "--limit", "m1", "--set", "force=true", "--set", "haproxy=" + s.Server,
				"-f", examples + "drain/overlay.yaml", "-f", examples + "load-balancer/overlay.yaml", "-f", s.Site,
			}
			requireStateAfter := func(command ...string) {
				t.Helper()
				out := s.Exits(t, 0, append([]string{"certbook"}, command...)...)
				if command[0] != "rollback" {
					_, warnings, _ := strings.Cut(out, "Warnings:")
					require.Equal(t, state == "maint", strings.Contains(warnings, "m1 was cordoned before this run"), out)
					require.Equal(t, state == "maint", strings.Contains(warnings, "m1 was out of the load balancer"), out)
				}
				_, err := os.Stat(s.Dir + "/cordoned")
				require.Equal(t, state == "maint", err == nil, "cordoned")
				require.Equal(t, state, nodetest.Text(t, s.Dir+"/admin_state"))
			}
			requireStateAfter(run...)
			for _, event := range []string{"step-changed m1/drain", "step-started m1/restart"} {
				kill := slices.Concat([]string{"certbook-cut", "kill", event}, run)
				s.Exits(t, -1, kill...)
				requireStateAfter("resume", "--yes")
				s.Exits(t, -1, kill...)
				logs := s.Runs().Logs()
				requireStateAfter("rollback", "--yes", logs[len(logs)-1])
			}
			if state == "maint" {
				return
			}
			// The node is rolled back, and the cleanup fails. The resumed run must not take its own cordon for a person's.
			s.Program(t, "smoke-test", `[ ! -e "$dir/no-uncordon" ]`)
			nodetest.Put(t, s.Dir+"/test.yaml", `{version: 1, insert: [{at: after_host, steps: [
  {id: test, action: run-command, with: {argv: [smoke-test], read_only: true}}]}]}`, 0o600)
			s.Breaks(t, "uncordon", true)
			s.Exits(t, 5, slices.Concat([]string{"certbook"}, run, []string{"-f", s.Dir + "/test.yaml"})...)
			s.Breaks(t, "uncordon", false)
			requireStateAfter("resume", "--yes")
		})
	}
}
