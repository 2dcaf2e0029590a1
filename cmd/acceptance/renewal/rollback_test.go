//go:build full

package renewal_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// newestRun returns the ID of the newest run.
func newestRun(t *testing.T, m clitest.Machine) string {
	t.Helper()
	runs, err := filepath.Glob(filepath.Join(m.RunDir, "[0-9]*"))
	require.NoError(t, err)
	require.NotEmpty(t, runs)
	return filepath.Base(runs[len(runs)-1])
}

// rollBack rolls back a run on a machine without running processes.
func rollBack(t *testing.T, m clitest.Machine, run string, more ...string) (code int, stderr string) {
	t.Helper()
	code, _, stderr = clitest.Certbook(t, append(rollbackArgs(m, run), more...)...)
	return code, stderr
}

func rollbackArgs(m clitest.Machine, run string) []string {
	return append([]string{"rollback", run, "--yes", "--run-dir", m.RunDir, "--set", "restart=none", "--set", "verify_served=false"}, m.Flags[2:]...)
}

// TestRollbackOfARenewalIsKnown checks that a rollback says that its certificates are due, and that
// the status does not show what was true before it.
func TestRollbackOfARenewalIsKnown(t *testing.T) {
	t.Parallel()
	m := clitest.Local(t, clitest.DueMaster(t, "1.34.3"))
	code, _, stderr := m.Run(t, "run", "renew")
	require.Zero(t, code, stderr)
	code, stdout, _ := clitest.Certbook(t, "status", "--run-dir", m.RunDir)
	require.Zero(t, code, stdout)
	code, stdout, stderr = clitest.Certbook(t, rollbackArgs(m, newestRun(t, m))...)
	require.Zero(t, code, stderr)
	require.Regexp(t, `(?m)^\d+ certificates expire in 9 days \(.*\); the next run or timer renews them again$`, stdout)
	code, stdout, _ = clitest.Certbook(t, "status", "--run-dir", m.RunDir)
	require.Equal(t, 3, code, stdout)
	require.Contains(t, stdout, "first expiry  in 9 days (")
}

// TestRollbackKnowsRenewBefore checks that a rollback calls a certificate due if the run would have
// done so.
func TestRollbackKnowsRenewBefore(t *testing.T) {
	t.Parallel()
	m := clitest.Local(t, clitest.DueMaster(t, "1.34.3")) // for nine days
	overlay := filepath.Join(m.RunDir, "site.yaml")
	require.NoError(t, os.WriteFile(overlay, []byte("version: 1\nname: site\nvars: {renew_before: 5d}\nsteps: [{id: renew, timeout: 9m}]\n"), 0o600))
	code, _, stderr := m.Run(t, "run", "renew", "-f", overlay, "--set", "force=true")
	require.Zero(t, code, stderr)
	code, stdout, stderr := clitest.Certbook(t, rollbackArgs(m, newestRun(t, m))...)
	require.Zero(t, code, stderr)
	require.NotContains(t, stdout, "renews them again")
	code, stdout, _ = clitest.Certbook(t, "status", "--run-dir", m.RunDir)
	require.Zero(t, code, stdout)
}

// TestRollbackRefuses checks that files are not restored if the saved copy was changed, if
// somebody changed the file since, or if the certificate has expired; the last two can be
// forced.
func TestRollbackRefuses(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	ended := fresh.Copy(t)
	kubeadm.Reissue(t, ended, []string{"apiserver"}, time.Now().Add(-48*time.Hour), time.Now().Add(-time.Hour))
	const apiserver = "/etc/kubernetes/pki/apiserver.crt"
	for name, c := range map[string]struct {
		tree  kubeadm.Tree
		spoil func(t *testing.T, m clitest.Machine, run string)
		want  string
		force bool // helps
	}{
		"has ended": {ended, func(*testing.T, clitest.Machine, string) {}, "apiserver.crt has a certificate that expired 1h", true},
		"changed since": {fresh, func(t *testing.T, m clitest.Machine, _ string) {
			require.NoError(t, os.WriteFile(m.Tree.Path(apiserver), []byte("another"), 0o644))
		}, apiserver + " was changed since the run", true},
		"old version was changed": {fresh, func(t *testing.T, m clitest.Machine, run string) {
			require.NoError(t, os.WriteFile(m.Tree.Path("/var/lib/certbook/replaced/"+run+"/renew"+apiserver), []byte("another"), 0o644))
		}, "is missing or was altered", false},
		"old version has gone": {fresh, func(t *testing.T, m clitest.Machine, run string) {
			require.NoError(t, os.Remove(m.Tree.Path("/var/lib/certbook/replaced/"+run+"/renew"+apiserver)))
		}, "is missing or was altered", false},
		"all has gone": {fresh, func(t *testing.T, m clitest.Machine, run string) {
			require.NoError(t, os.RemoveAll(m.Tree.Path("/var/lib/certbook/replaced/"+run)))
		}, "cannot undo the run: its files in /var/lib/certbook/replaced/", false},
		"the list was changed": {fresh, func(t *testing.T, m clitest.Machine, run string) {
			dir := m.Tree.Path("/var/lib/certbook/replaced/" + run + "/renew")
			other := []byte("another")
			require.NoError(t, os.WriteFile(dir+apiserver, other, 0o644))
			list, err := os.ReadFile(dir + "/.certbook-files")
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(dir+"/.certbook-files", relist(t, list, apiserver, other), 0o600))
		}, "does not match the run's log", false},
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, c.tree.Copy(t))
			was := clitest.Snapshot(t, m.Tree)
			code, _, stderr := m.Run(t, "run", "renew")
			require.Zero(t, code, stderr)
			run := newestRun(t, m)
			c.spoil(t, m, run)
			before := clitest.Snapshot(t, m.Tree)
			code, stderr = rollBack(t, m, run)
			require.Equal(t, 1, code)
			require.Contains(t, stderr, c.want)
			require.Equal(t, before, clitest.Snapshot(t, m.Tree))
			code, stderr = rollBack(t, m, run, "--force")
			if !c.force {
				require.Equal(t, 1, code)
				require.Contains(t, stderr, c.want)
				require.Equal(t, before, clitest.Snapshot(t, m.Tree))
				return
			}
			require.Zero(t, code, stderr)
			require.Equal(t, was, clitest.Snapshot(t, m.Tree))
		})
	}
}

// relist changes a hash in a list of replaced files.
func relist(t *testing.T, list []byte, file string, content []byte) []byte {
	t.Helper()
	out := regexp.MustCompile(`(?m)^(\d+\t)[0-9a-f]{64}(\t[0-9a-f]{64}\t`+regexp.QuoteMeta(file)+`)$`).
		ReplaceAll(list, fmt.Appendf(nil, "${1}%x${2}", sha256.Sum256(content)))
	require.NotEqual(t, list, out)
	return out
}

// TestRollbackKubelet restores the kubelet's certificate, whether it was a link, a file or
// missing.
func TestRollbackKubelet(t *testing.T) {
	t.Parallel()
	fresh := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, KubeletEmbedded: true, Endpoint: "127.0.0.1:7"})
	kubeadm.Reissue(t, fresh, []string{"kubelet.conf"}, time.Now().Add(-366*24*time.Hour), time.Now().Add(-24*time.Hour))
	const current = "/var/lib/kubelet/pki/kubelet-client-current.pem"
	for name, set := range map[string]func(*testing.T, kubeadm.Tree){
		"link":      func(t *testing.T, tree kubeadm.Tree) { rotated(t, tree, pair(t, tree)) },
		"not there": func(*testing.T, kubeadm.Tree) {},
		"file": func(t *testing.T, tree kubeadm.Tree) {
			require.NoError(t, os.WriteFile(tree.Path(current), pair(t, tree), 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, fresh.Copy(t))
			require.NoError(t, os.MkdirAll(m.Tree.Path(filepath.Dir(current)), 0o755)) // kubelet has made it
			set(t, m.Tree)
			was := clitest.Snapshot(t, m.Tree)
			code, _, stderr := m.Run(t, "run", "renew")
			require.Zero(t, code, stderr)
			renewed := clitest.Snapshot(t, m.Tree)
			require.NotEqual(t, was[current], renewed[current])
			code, stderr = rollBack(t, m, newestRun(t, m), "--force")       // what comes back has ended
			require.Equal(t, map[string]int{"file": 3}[name], code, stderr) // the kubelet cannot rotate a file, which is reported again
			require.Equal(t, was, clitest.Snapshot(t, m.Tree))
			code, stderr = rollBack(t, m, newestRun(t, m))
			require.Zero(t, code, stderr)
			require.Equal(t, renewed, clitest.Snapshot(t, m.Tree))
		})
	}
}

// TestRollbackOfRollback rolls back a run, and then the rollback.
func TestRollbackOfRollback(t *testing.T) {
	t.Parallel()
	for how, connect := range map[string]func(*testing.T, kubeadm.Tree) clitest.Machine{"local": clitest.Local, "ssh": clitest.Remote} {
		t.Run(how, func(t *testing.T) {
			m := connect(t, clitest.DueMaster(t, "1.34.3"))
			was := clitest.Snapshot(t, m.Tree)
			code, _, stderr := m.Run(t, "run", "renew")
			require.Zero(t, code, stderr)
			renewed := clitest.Snapshot(t, m.Tree)
			code, stderr = rollBack(t, m, newestRun(t, m))
			require.Zero(t, code, stderr)
			require.Equal(t, was, clitest.Snapshot(t, m.Tree))
			second := newestRun(t, m)
			code, stderr = rollBack(t, m, second)
			require.Zero(t, code, stderr)
			require.Equal(t, renewed, clitest.Snapshot(t, m.Tree))
			code, stdout, _ := clitest.Certbook(t, "runs", "--run-dir", m.RunDir)
			require.Zero(t, code)
			require.Contains(t, stdout, "rolled back "+second)
		})
	}
}
