//go:build linux && full

package sequences

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/lab/sequences/internal/judge"

	"github.com/stretchr/testify/require"
)

// These tests have rotations that were turned around, or that a master or a service has missed.

func (c *cluster) doAll(commands string) {
	c.Helper()
	for command := range strings.SplitSeq(commands, ";") {
		c.do(command)
	}
}

// requireMended pastes the first advice of check, which must be a restoration and must leave no flaw.
func (c *cluster) requireMended() {
	c.Helper()
	check := c.checkOutput()
	require.Regexp(c, "^run restore-ca ", firstAdvice(check), check)
	run := c.paste(firstAdvice(check))
	require.Contains(c, []int{0, 3}, run.exit, run.output+run.errors)
	require.Empty(c, c.flaws())
}

func TestMastersFromBeforeARotation(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.doAll("run rotate-ca; run rotate-ca stage=drop; restore m1,m2 1; run restore-ca from=m1")
	require.Equal(t, 1, c.last().exit)
	require.Contains(t, c.last().errors, "revoked=true")
	c.requireMended()
	require.Zero(t, c.checkAll().exit)
}

func TestMasterRestoredDuringARotation(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.doAll("run rotate-ca cas=[etcd-ca]; restore m2 1; run rotate-ca cas=[etcd-ca]")
	require.Equal(t, 1, c.last().exit)
	c.requireMended()
	require.Equal(t, ending{pastes: 2}, c.followAdvice(), "the stages sign and drop are left")
}

func TestTheWayBackIsRecorded(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	const cas = " cas=[front-proxy-ca]"
	c.do("run rotate-ca" + cas)
	vars := filepath.Join(c.home, "back.yaml")
	require.NoError(t, os.WriteFile(vars, []byte("stage: back\n"), 0o600))
	plan := c.ask("plan", "rotate-ca", "-i", c.box.Inventory(), "--vars", vars)
	require.Zero(t, plan.exit, plan.errors)
	require.NotContains(t, plan.output, "stage=drop")

	c.do("window m2-sign run rotate-ca stage=back" + cas)
	for _, output := range []string{c.last().output + c.last().errors, c.checkOutput(), c.ask("status").output} {
		require.Contains(t, output, "stage=back")
		require.NotRegexp(t, "stage=(sign|drop)", output)
	}
}

func TestDropWithoutTheListOfOtherCertificates(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	const cas = " cas=[front-proxy-ca]"
	c.doAll("service m2 front-proxy-ca; listed run renew; listed run rotate-ca" + cas + "; run rotate-ca stage=drop" + cas)
	require.Contains(t, c.checkAll().output, "/"+judge.ServiceCA+" still trusts a key that a rotation has revoked")
	c.do("rollback 2 --force")
	require.Contains(t, c.last().errors, "no option overrides this")
	require.NotContains(t, c.last().errors, "try again")
	require.Equal(t, ending{pastes: 1}, c.followAdvice())
}
