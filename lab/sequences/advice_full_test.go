//go:build linux && full

package sequences

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// These tests bring a sandbox into states in which the advice once led nowhere, and paste it.

func (c *cluster) last() *step { return c.history[len(c.history)-1] }

func (c *cluster) checkOutput() string { return c.ask("check", "-i", c.box.Inventory()).output }

// giveForeignAddress gives a master certificates for another master's address, as a copy of that one's files does.
// In the sandbox itself all masters have the same address.
func (c *cluster) giveForeignAddress(master string) {
	manifest := filepath.Join(c.box.Dir, master, "etc/kubernetes/manifests/etcd.yaml")
	text, err := os.ReadFile(manifest)
	require.NoError(c, err)
	text = regexp.MustCompile(`(?m)^(.*)--listen-peer-urls=(.*)$`).ReplaceAll(text, []byte("$0\n$1--initial-advertise-peer-urls=$2"))
	require.NoError(c, os.WriteFile(manifest, text, 0o600))
	pki := filepath.Join(c.box.Dir, master, "etc/kubernetes/pki") + "/"
	for name, ca := range map[string]string{"apiserver": "ca", "etcd/server": "etcd/ca", "etcd/peer": "etcd/ca"} {
		out, err := exec.CommandContext(c.Context(), "openssl", "req", "-config", "/dev/null", "-x509", "-key", pki+name+".key",
			"-subj", "/CN=other", "-days", "200", "-CA", pki+ca+".crt", "-CAkey", pki+ca+".key", "-out", pki+name+".crt",
			"-addext", "extendedKeyUsage=serverAuth,clientAuth", "-addext", "subjectAltName=IP:192.0.2.11").CombinedOutput()
		require.NoError(c, err, "%s", out)
	}
	require.NoError(c, c.judge.Accept())
}

func TestCopiedCertificatesAreRepairedFirst(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.giveForeignAddress("m2")
	advised := firstAdvice(c.checkOutput())
	require.Contains(t, advised, "--limit m2")

	c.do("run renew force=true")
	require.Equal(t, 1, c.last().exit, "the cluster cannot spare m1")
	const repairThenRetry = `first, repair the cluster: certbook repair .*\n.*then try again: ` +
		`certbook run renew --set force=true`
	require.Regexp(t, repairThenRetry, c.last().errors)
	require.Regexp(t, repairThenRetry, c.ask("status").output)

	require.Equal(t, ending{pastes: 2}, c.followAdvice(), "the second restarts m3, whose certificate in memory is due")
	require.Zero(t, c.ask("check", "-i", c.box.Inventory()).exit)
}

func TestKilledDropIsOnlyResumed(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	const settings = " cas=[front-proxy-ca] roll_namespaces=[kube-system,apps] restart=none verify_served=false"
	c.do("run rotate-ca" + settings)
	next := firstAdvice(c.last().output)
	require.Contains(t, next, "--set 'roll_namespaces=[kube-system,apps]'")
	require.Equal(t, next, firstAdvice(c.checkOutput()))
	require.Equal(t, next, firstAdvice(c.ask("status").output))
	c.do("run rotate-ca stage=drop" + settings)
	require.Equal(t, 1, c.last().exit)
	require.Equal(t, next, firstAdvice(c.last().errors), "a stage that comes too early names the whole command")
	c.paste(next)

	c.do("kill 2 run rotate-ca stage=drop" + settings)
	killed := c.last()
	status := c.ask("status").output
	require.Equal(t, "resume "+killed.run, firstAdvice(status))
	require.NotContains(t, status, "certbook rollback")
	require.NotContains(t, status, "certbook run rotate-ca")
	c.do("run renew")
	require.Contains(t, c.last().errors, "certbook resume "+killed.run)
	require.NotContains(t, c.last().errors, "certbook rollback")

	require.Equal(t, ending{pastes: 1}, c.followAdvice())
	require.Zero(t, c.ask("status").exit)
}

func TestRepairEndsAnUnfinishedRollback(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.do("run renew force=true names=[front-proxy-client] --limit=m1 restart=none verify_served=false")
	overlay := filepath.Join(c.home, "breaks.yaml")
	require.NoError(t, os.WriteFile(overlay, []byte(`version: 1
name: breaks
insert:
  - after: undo
    steps:
      - {id: lose, action: run-command, with: {argv: [rm, etc/kubernetes/pki/etcd/healthcheck-client.crt]}}
      - {id: fail, action: assert, with: {that: false, message: it has failed}}
`), 0o600))
	failed := c.ask("rollback", c.last().run, "-f", overlay, "--set", "restart=none", "--set", "verify_served=false", "--yes")
	require.Equal(t, 5, failed.exit, failed.errors)
	require.NoError(t, c.judge.Accept())
	require.Regexp(t, `finish the rollback: .*\nnext: or stop going back, and repair the cluster: `, failed.errors)

	require.Equal(t, ending{pastes: 1}, c.followAdvice())
	require.NotContains(t, c.last().errors, "finish the rollback")
	require.Zero(t, c.ask("status").exit)
}

func TestMovedCAsAreRestoredOnAllMasters(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for _, master := range masters {
		move := exec.CommandContext(t.Context(), "sh", "-c", "mkdir old && mv apiserver* front-proxy-* old")
		move.Dir = filepath.Join(c.box.Dir, master, "etc/kubernetes/pki")
		require.NoError(t, move.Run())
	}
	require.NoError(t, c.judge.Accept())
	advised := firstAdvice(c.checkOutput())
	require.Contains(t, advised, "run restore-ca")
	c.do("run renew")
	require.Regexp(t, "^"+regexp.QuoteMeta(advised)+` -f \S+/renew.yaml$`, firstAdvice(c.last().errors), "the advice keeps the overlay of the run")
	require.Equal(t, ending{pastes: 1}, c.followAdvice())
}

func TestSwitchedOffMasterComesFirst(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.do("lose m1 scheduler.conf")
	require.NoError(t, os.Rename(filepath.Join(c.box.Dir, "m3"), filepath.Join(c.home, "m3")))
	t.Cleanup(func() { _ = os.Rename(filepath.Join(c.home, "m3"), filepath.Join(c.box.Dir, "m3")) })
	const start = "cannot reach m3: start the host or, if it no longer exists, leave it out with --limit '!m3'"
	check := c.checkOutput()
	require.Contains(t, check, start)
	require.Empty(t, firstAdvice(check), "no run can work")
	require.Contains(t, c.ask("run", "-i", c.box.Inventory(), "--yes").errors, "next: start m3, then ")
	require.Contains(t, firstAdvice(c.ask("check", "-i", c.box.Inventory(), "--limit", "!m3").output), " '!m3'")
}
