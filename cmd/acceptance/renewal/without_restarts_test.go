//go:build full

package renewal_test

import (
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestPlanAndRunAgreeWithoutRestarts(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {})
	ends := func(code int, command string) string {
		const flags = " --limit m1 --set force=true --set restart=none"
		return strings.Join(strings.Fields(s.Ends(code, strings.Fields(command+flags)...)), " ")
	}
	withStep := func(where string) string {
		file := t.TempDir() + "/site.yaml"
		const step = "{id: ours, action: run-command, with: {argv: [sync]}}"
		nodetest.Put(t, file, "version: 1\nname: site\ninsert: [{"+where+", steps: ["+step+"]}]\n", 0o600)
		return " -f " + file
	}

	before := s.KubernetesFiles()
	tooEarly, tooLate := withStep("at: before_host"), withStep("at: after_host")
	for _, command := range []string{"plan", "run --yes", "plan" + tooEarly, "plan" + tooLate} {
		out := ends(1, command)
		require.Contains(t, out,
			"restart=none prevents the required restart of kube-controller-manager, kube-scheduler")
		require.Contains(t, out, "--set verify_served=false")
	}
	require.Equal(t, before, s.KubernetesFiles())
	require.NoDirExists(t, s.Dir+"/m1/var/backups/certbook")

	ends(0, "plan"+withStep("after: restart"))
	ends(0, "run --yes --set names=[apiserver]") // The API server reloads this one.
	ends(0, "run --yes --set verify_served=false")
}
