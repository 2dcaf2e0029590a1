//go:build full

package renewal_test

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestNextStepOnExpiredCluster goes through a refused renewal, a recovery that is killed, and a repair that is killed.
func TestNextStepOnExpiredCluster(t *testing.T) {
	e := newEmergency(t)
	runs := filepath.Join(e.dir, "runs")
	repair := "certbook repair -i " + e.inventory + " --run-dir " + runs
	status := func() string {
		_, stdout, _ := clitest.Certbook(t, "status", "--run-dir", runs)
		return stdout
	}
	kill := func(args ...string) {
		args = append([]string{"kill", "step-changed m1/backup_kubernetes"}, args...)
		out, err := exec.Command("certbook-cut", append(args, "--yes", "-i", e.inventory, "--run-dir", runs)...).CombinedOutput()
		require.ErrorContains(t, err, "killed", "%s", out)
	}

	_, refused := e.certbook("run", "--yes")
	require.Equal(t, 1, strings.Count(refused, "certbook run recover"))
	require.Equal(t, 1, strings.Count(status(), repair+"\n"))

	kill("run", "recover")
	_, checked := e.certbook("check")
	require.Contains(t, checked, "certbook resume ")
	require.Regexp(t, `Or give up the rest of that run.*\n  `+regexp.QuoteMeta(repair), checked)
	require.NotRegexp(t, `m1: run \S+ of recover`, checked, "the run belongs to no single master")

	kill("repair")
	_, checked = e.certbook("check")
	require.Regexp(t, `1\. finish the repair that has stopped:\n +`+regexp.QuoteMeta(repair), checked)
	next := regexp.MustCompile(`(?m)^  next .*`).FindAllString(status(), -1)
	require.Contains(t, next[0], "finish the repair: "+repair)
	require.NotContains(t, strings.Join(next[1:], "\n"), repair)
	require.Len(t, slices.Compact(slices.Sorted(slices.Values(next))), len(next), "each step is named once")

	code, output := e.certbook("repair", "--yes")
	require.Zero(t, code, output)
}
