package cli

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"
	"certbook/engine/history"

	"github.com/stretchr/testify/require"
)

// These tests take a sandbox through each of the main operations once, and let openssl judge the
// result. TestDemo does that for a renewal, and TestSwitchedOff for a recovery.

var sandboxMasters = []string{"m1", "m2", "m3"}

// pki returns the path of a file in the certificate directory of a master.
func (s inSandbox) pki(master, name string) string {
	return filepath.Join(s.dir, master, "etc/kubernetes/pki", name)
}

// kubernetesFiles returns the content of each file below /etc/kubernetes of all masters.
func (s inSandbox) kubernetesFiles() map[string]string {
	s.Helper()
	files := map[string]string{}
	for _, master := range sandboxMasters {
		require.NoError(s, filepath.WalkDir(filepath.Join(s.dir, master, "etc/kubernetes"), func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				files[name] = nodetest.Text(s.T, name)
			}
			return err
		}))
	}
	return files
}

// savedCopy copies a file, so that it can be compared with its successor.
func savedCopy(t *testing.T, name string) string {
	t.Helper()
	saved := filepath.Join(t.TempDir(), filepath.Base(name))
	nodetest.Put(t, saved, nodetest.Text(t, name), 0o600)
	return saved
}

// opensslAccepts reports whether openssl accepts a certificate with this CA after so many days.
func opensslAccepts(t *testing.T, ca, certificate string, days int) bool {
	t.Helper()
	then := strconv.FormatInt(time.Now().AddDate(0, 0, days).Unix(), 10)
	out, err := exec.CommandContext(t.Context(), "openssl", "verify", "-attime", then, "-trusted", ca, certificate).CombinedOutput()
	if err != nil {
		require.Contains(t, string(out), "verification failed", "openssl did not get as far as a verdict: %v", err)
	}
	return err == nil
}

// opensslShows returns one field of a certificate, such as -pubkey.
func opensslShows(t *testing.T, field, certificate string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "openssl", "x509", "-noout", field, "-in", certificate).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func TestKilledRenewalIsResumedAndRolledBack(t *testing.T) {
	t.Parallel()
	s := newSandbox(t, sandbox.ValidFor, func(string) {})
	before := s.kubernetesFiles()
	renewed := func(master string) bool {
		return opensslAccepts(t, s.pki(master, "ca.crt"), s.pki(master, "apiserver.crt"), 300)
	}

	killed := exec.Command("certbook-cut", "kill", "step-started m2/restart", "run", "--yes", "-i", s.inventory, "--run-dir", s.runs)
	out, _ := killed.CombinedOutput()
	require.Equal(t, -1, killed.ProcessState.ExitCode(), "%s", out)
	require.True(t, renewed("m2"))
	require.False(t, renewed("m3"))
	first := nodetest.Text(t, s.pki("m1", "apiserver.crt"))

	code, _, stderr := certbook(t, "resume", "--yes", "--run-dir", s.runs)
	require.Zero(t, code, stderr)
	require.True(t, renewed("m3"))
	require.Equal(t, first, nodetest.Text(t, s.pki("m1", "apiserver.crt")), "a finished master is not renewed again")
	require.Contains(t, s.ends(0, "check"), "are valid and in use")

	logs := history.Dir(s.runs).Logs()
	code, _, stderr = certbook(t, "rollback", "--yes", "--run-dir", s.runs, logs[len(logs)-1])
	require.Zero(t, code, stderr)
	require.Equal(t, before, s.kubernetesFiles(), "the rollback undoes both attempts")
}

func TestExtendedCAKeepsItsKey(t *testing.T) {
	t.Parallel()
	s := newSandbox(t, sandbox.ValidFor, func(string) {})
	oldCA := savedCopy(t, s.pki("m1", "ca.crt"))
	oldLeaf := savedCopy(t, s.pki("m1", "apiserver.crt"))
	const lifetime = 9*365 + 200 // The old CA has nine years left, the extended one ten.
	require.False(t, opensslAccepts(t, oldCA, oldCA, lifetime))

	s.ends(0, "run", "extend-ca", "--yes")
	for _, master := range sandboxMasters {
		ca := s.pki(master, "ca.crt")
		require.True(t, opensslAccepts(t, ca, ca, lifetime), master)
		require.Equal(t, opensslShows(t, "-pubkey", oldCA), opensslShows(t, "-pubkey", ca), master)
		require.True(t, opensslAccepts(t, ca, oldLeaf, 0), "%s accepts what the old CA has signed", master)
		require.True(t, opensslAccepts(t, oldCA, s.pki(master, "apiserver.crt"), 0), "clients with the old CA accept %s", master)
	}
}

func TestRotatedCAReplacesTheOldOne(t *testing.T) {
	t.Parallel()
	s := newSandbox(t, 300*24*time.Hour, func(string) {})
	oldCA := savedCopy(t, s.pki("m1", "ca.crt"))
	oldLeaf := savedCopy(t, s.pki("m1", "apiserver.crt"))

	s.ends(attentionCode, "run", "rotate-ca", "--yes", "--set", "stage=sign")
	for _, master := range sandboxMasters {
		ca, leaf := s.pki(master, "ca.crt"), s.pki(master, "apiserver.crt")
		require.True(t, opensslAccepts(t, ca, oldLeaf, 0), "%s still trusts the old CA", master)
		require.True(t, opensslAccepts(t, ca, leaf, 0), master)
		require.False(t, opensslAccepts(t, oldCA, leaf, 0), "the new CA has signed the certificate of %s", master)
	}

	s.ends(0, "run", "rotate-ca", "--yes", "--set", "stage=drop")
	for _, master := range sandboxMasters {
		require.False(t, opensslAccepts(t, s.pki(master, "ca.crt"), oldLeaf, 0), "%s no longer trusts the old CA", master)
		require.True(t, opensslAccepts(t, s.pki("m1", "ca.crt"), s.pki(master, "apiserver.crt"), 0), master)
	}
	require.Contains(t, s.ends(0, "check"), "are valid and in use")
}

func TestRolloutRenewsEveryCluster(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	g := gated{t, t.TempDir()}
	boxes, err := demoFleet(g.dir, program, 2, sandbox.ValidFor)
	require.NoError(t, err)
	for _, box := range boxes {
		startSandbox(t, box)
	}

	rollout := start(t, "fleet", "run", g.path("fleet.yaml"), "--yes", "--run-dir", g.path("runs"))
	require.Zero(t, rollout.ends(t))
	for _, cluster := range []string{"c1", "c2"} {
		for _, master := range sandboxMasters {
			pki := g.path(cluster + "/" + master + "/etc/kubernetes/pki")
			require.True(t, opensslAccepts(t, pki+"/ca.crt", pki+"/apiserver.crt", 300), "%s of %s", master, cluster)
		}
		require.Equal(t, []string{"ok"}, g.runs(cluster))
	}
}
