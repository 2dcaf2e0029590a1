//go:build full

package cli

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// newest returns the ID of the newest run.
func (m machine) newest(t *testing.T) string {
	t.Helper()
	runs, err := filepath.Glob(filepath.Join(m.dir, "[0-9]*"))
	require.NoError(t, err)
	require.NotEmpty(t, runs)
	return filepath.Base(runs[len(runs)-1])
}

// rollback rolls back a run on a machine without running processes.
func (m machine) rollback(t *testing.T, run string, more ...string) (code int, stderr string) {
	t.Helper()
	code, _, stderr = certbook(t, append(m.rollbackArgs(run), more...)...)
	return code, stderr
}

func (m machine) rollbackArgs(run string) []string {
	return append([]string{"rollback", run, "--yes", "--run-dir", m.dir, "--set", "restart=none", "--set", "verify_served=false"}, m.flags[2:]...)
}

// TestRollbackOfARenewalIsKnown checks that a rollback says that its certificates are due, and that
// the status does not show what was true before it.
func TestRollbackOfARenewalIsKnown(t *testing.T) {
	t.Parallel()
	m := local(t, due(t, "1.34.3"))
	code, _, stderr := m.run(t, "run", "renew")
	require.Zero(t, code, stderr)
	code, stdout, _ := certbook(t, "status", "--run-dir", m.dir)
	require.Zero(t, code, stdout)
	code, stdout, stderr = certbook(t, m.rollbackArgs(m.newest(t))...)
	require.Zero(t, code, stderr)
	require.Regexp(t, `(?m)^\d+ certificates expire in 9 days \(.*\); the next run or timer renews them again$`, stdout)
	code, stdout, _ = certbook(t, "status", "--run-dir", m.dir)
	require.Equal(t, 3, code, stdout)
	require.Contains(t, stdout, "first expiry  in 9 days (")
}

// TestRollbackKnowsRenewBefore checks that a rollback calls a certificate due if the run would have
// done so.
func TestRollbackKnowsRenewBefore(t *testing.T) {
	t.Parallel()
	m := local(t, due(t, "1.34.3")) // for nine days
	overlay := filepath.Join(m.dir, "site.yaml")
	require.NoError(t, os.WriteFile(overlay, []byte("version: 1\nname: site\nvars: {renew_before: 5d}\nsteps: [{id: renew, timeout: 9m}]\n"), 0o600))
	code, _, stderr := m.run(t, "run", "renew", "-f", overlay, "--set", "force=true")
	require.Zero(t, code, stderr)
	code, stdout, stderr := certbook(t, m.rollbackArgs(m.newest(t))...)
	require.Zero(t, code, stderr)
	require.NotContains(t, stdout, "renews them again")
	code, stdout, _ = certbook(t, "status", "--run-dir", m.dir)
	require.Zero(t, code, stdout)
}

// TestRollbackRefuses checks that files are not restored if the saved copy was changed, if
// somebody changed the file since, or if the certificate has expired; the last two can be
// forced.
func TestRollbackRefuses(t *testing.T) {
	t.Parallel()
	fresh := due(t, "1.34.3")
	ended := fresh.Copy(t)
	kubeadm.Reissue(t, ended, []string{"apiserver"}, time.Now().Add(-48*time.Hour), time.Now().Add(-time.Hour))
	const apiserver = "/etc/kubernetes/pki/apiserver.crt"
	for name, c := range map[string]struct {
		tree  kubeadm.Tree
		spoil func(t *testing.T, m machine, run string)
		want  string
		force bool // helps
	}{
		"has ended": {ended, func(*testing.T, machine, string) {}, "apiserver.crt has a certificate that expired 1h", true},
		"changed since": {fresh, func(t *testing.T, m machine, _ string) {
			require.NoError(t, os.WriteFile(m.tree.Path(apiserver), []byte("another"), 0o644))
		}, apiserver + " was changed since the run", true},
		"old version was changed": {fresh, func(t *testing.T, m machine, run string) {
			require.NoError(t, os.WriteFile(m.tree.Path("/var/lib/certbook/replaced/"+run+"/renew"+apiserver), []byte("another"), 0o644))
		}, "is missing or was altered", false},
		"old version has gone": {fresh, func(t *testing.T, m machine, run string) {
			require.NoError(t, os.Remove(m.tree.Path("/var/lib/certbook/replaced/"+run+"/renew"+apiserver)))
		}, "is missing or was altered", false},
		"all has gone": {fresh, func(t *testing.T, m machine, run string) {
			require.NoError(t, os.RemoveAll(m.tree.Path("/var/lib/certbook/replaced/"+run)))
		}, "cannot undo the run: its files in /var/lib/certbook/replaced/", false},
		"the list was changed": {fresh, func(t *testing.T, m machine, run string) {
			dir := m.tree.Path("/var/lib/certbook/replaced/" + run + "/renew")
			other := []byte("another")
			require.NoError(t, os.WriteFile(dir+apiserver, other, 0o644))
			list, err := os.ReadFile(dir + "/.certbook-files")
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(dir+"/.certbook-files", relist(t, list, apiserver, other), 0o600))
		}, "does not match the run's log", false},
	} {
		t.Run(name, func(t *testing.T) {
			m := local(t, c.tree.Copy(t))
			was := snapshot(t, m.tree)
			code, _, stderr := m.run(t, "run", "renew")
			require.Zero(t, code, stderr)
			run := m.newest(t)
			c.spoil(t, m, run)
			before := snapshot(t, m.tree)
			code, stderr = m.rollback(t, run)
			require.Equal(t, 1, code)
			require.Contains(t, stderr, c.want)
			require.Equal(t, before, snapshot(t, m.tree))
			code, stderr = m.rollback(t, run, "--force")
			if !c.force {
				require.Equal(t, 1, code)
				require.Contains(t, stderr, c.want)
				require.Equal(t, before, snapshot(t, m.tree))
				return
			}
			require.Zero(t, code, stderr)
			require.Equal(t, was, snapshot(t, m.tree))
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
			m := local(t, fresh.Copy(t))
			require.NoError(t, os.MkdirAll(m.tree.Path(filepath.Dir(current)), 0o755)) // kubelet has made it
			set(t, m.tree)
			was := snapshot(t, m.tree)
			code, _, stderr := m.run(t, "run", "renew")
			require.Zero(t, code, stderr)
			renewed := snapshot(t, m.tree)
			require.NotEqual(t, was[current], renewed[current])
			code, stderr = m.rollback(t, m.newest(t), "--force")            // what comes back has ended
			require.Equal(t, map[string]int{"file": 3}[name], code, stderr) // the kubelet cannot rotate a file, which is reported again
			require.Equal(t, was, snapshot(t, m.tree))
			code, stderr = m.rollback(t, m.newest(t))
			require.Zero(t, code, stderr)
			require.Equal(t, renewed, snapshot(t, m.tree))
		})
	}
}

// TestRollbackOfRollback rolls back a run, and then the rollback.
func TestRollbackOfRollback(t *testing.T) {
	t.Parallel()
	for how, connect := range map[string]func(*testing.T, kubeadm.Tree) machine{"local": local, "ssh": remote} {
		t.Run(how, func(t *testing.T) {
			m := connect(t, due(t, "1.34.3"))
			was := snapshot(t, m.tree)
			code, _, stderr := m.run(t, "run", "renew")
			require.Zero(t, code, stderr)
			renewed := snapshot(t, m.tree)
			code, stderr = m.rollback(t, m.newest(t))
			require.Zero(t, code, stderr)
			require.Equal(t, was, snapshot(t, m.tree))
			second := m.newest(t)
			code, stderr = m.rollback(t, second)
			require.Zero(t, code, stderr)
			require.Equal(t, renewed, snapshot(t, m.tree))
			code, stdout, _ := certbook(t, "runs", "--run-dir", m.dir)
			require.Zero(t, code)
			require.Contains(t, stdout, "rolled back "+second)
		})
	}
}
