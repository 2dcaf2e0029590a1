package work

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// withVariables returns a cluster with some assignments, and a playbook whose only variable is the integer replicas.
func withVariables(t *testing.T, set ...string) (c Cluster, playbook string) {
	dir := t.TempDir()
	c.Inventory, c.RunDir, c.Set, playbook = filepath.Join(dir, "prod.yaml"), dir, set, filepath.Join(dir, "own.yaml")
	require.NoError(t, os.WriteFile(c.Inventory, []byte(`version: 1
hosts:
  m1: {address: m1.invalid}
groups:
  masters: {hosts: [m1]}
`), 0o600))
	require.NoError(t, os.WriteFile(playbook, []byte(`version: 1
name: own
vars:
  replicas: 1
plays:
  - name: scale
    hosts: masters
    steps:
      - {id: scale, action: run-command, with: {argv: [scale, "${vars.replicas}"]}}
`), 0o600))
	return c, playbook
}

func TestWhichAssignmentsAClusterLacks(t *testing.T) {
	for name, tc := range map[string]struct{ set, lacked string }{
		"there are none":                 {"", ""},
		"it has the variable":            {"replicas=2", ""},
		"it has only one of them":        {"zone=a replicas=2 rack=7", "zone=a rack=7"},
		"a wrong value is not lacked":    {"replicas=many", ""},
		"a wrong value hides no unknown": {"replicas=many zone=a", "zone=a"},
	} {
		c, playbook := withVariables(t, strings.Fields(tc.set)...)
		assert.Equal(t, tc.lacked, strings.Join(c.LackedVariables(t.Context(), playbook), " "), name)
		assert.Equal(t, tc.set, strings.Join(c.Set, " "), name)
	}
}

func TestNothingIsLackedIfThePlaybookCannotBeRead(t *testing.T) {
	c, playbook := withVariables(t, "zone=a")
	assert.Empty(t, c.LackedVariables(t.Context(), playbook+".gone"))
}

func TestClusterOnlyGoesWithoutOptionalVariablesOfOtherSites(t *testing.T) {
	c, playbook := withVariables(t, "zone=a", "rack=7", "replicas=2", "force=true")
	var notices strings.Builder
	c.Notices = &notices

	without := c.WithoutLacked(t.Context(), playbook, []string{"zone=a", "replicas=2", "force=true"})
	assert.Equal(t, []string{"rack=7", "replicas=2", "force=true"}, without.Set)
	assert.Equal(t, "warning: this cluster has no variable \"zone\", and goes without it\n", notices.String())
	assert.Equal(t, []string{"zone=a", "rack=7", "replicas=2", "force=true"}, c.WithoutLacked(t.Context(), playbook, nil).Set)
}

func TestExchangeOfTheInventoryIsOnlyDividedForAPlaybookThatReadsIt(t *testing.T) {
	c, own := withVariables(t)
	c.Name = "prod"
	require.NoError(t, os.WriteFile(c.Inventory, []byte(`version: 1
vars: {exchange: /srv/requests}
hosts:
  m1: {address: m1.invalid}
groups:
  masters: {hosts: [m1]}
`), 0o600))
	for playbook, want := range map[string]string{"renew": "/srv/requests/prod", "prune": "/srv/requests", own: "/srv/requests"} {
		job, err := c.Load(t.Context(), playbook)
		require.NoError(t, err, playbook)
		plan, err := job.Compile()
		require.NoError(t, err, playbook)
		assert.Equal(t, want, plan.Hosts["m1"].Vars["exchange"], playbook)
	}
}
