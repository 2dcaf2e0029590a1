//go:build e2e

package e2e_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// renewOneAndThenTheRest renews one of three masters that end in eight days. The summary and the status must name the
// other two, and the advised command must renew them.
func renewOneAndThenTheRest(t *testing.T) {
	require.NoError(t, lab.Expire(t.Context(), 8*24*time.Hour, lab.Nodes...))
	stillDue := func() (hosts []string) {
		for _, n := range lab.Nodes {
			if time.Until(onDisk(t, n, pki+"apiserver.crt").NotAfter) < 30*24*time.Hour {
				hosts = append(hosts, n.Host)
			}
		}
		return hosts
	}
	ends := func(want int, args ...string) string {
		t.Helper()
		code, stdout, stderr, _ := call(t, args...)
		require.Equal(t, want, code, stdout+stderr)
		t.Logf("certbook %s\n%s", strings.Join(args, " "), stdout)
		return stdout
	}

	summary := ends(0, "run", "--yes", "--limit", "m1", "-i", lab.Path("inventory.yaml"), "--run-dir", runDir)
	require.Equal(t, []string{"m2", "m3"}, stillDue())
	require.Contains(t, summary, "m2, m3: certificates are due")
	require.Contains(t, ends(attention, "status", "--run-dir", runDir), "m2, m3: certificates are due")

	advised := regexp.MustCompile(`(?m)^ +(?:sudo )?certbook (run .*)$`).FindStringSubmatch(summary)
	require.NotNil(t, advised, summary)
	ends(0, append(strings.Fields(advised[1]), "--yes")...)
	require.Empty(t, stillDue())
	require.Contains(t, ends(0, "status", "--run-dir", runDir), "nothing needs attention")
}
