//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestOneVerdict has a master with another sa.key, which no date and no single host shows. Every
// output says so.
func TestOneVerdict(t *testing.T) {
	t.Parallel()
	first, foreign := offline(t, kubeadm.Options{}), offline(t, kubeadm.Options{})
	trees := []kubeadm.Tree{first.Copy(t), first.Copy(t), first.Copy(t)}
	m := masters(t, append(trees, foreign)...)
	code, stdout, _ := m.Run(t, "check")
	require.Zero(t, code, "a master of another cluster is not odd")
	require.Regexp(t,
		`^4 masters: all \d+ certificates are valid; .*; cluster checks skipped \(verify_served is false\)\n$`, stdout)
	kubeadm.Reissue(t, foreign, []string{"apiserver"}, time.Now().AddDate(-1, 0, 0), time.Now().AddDate(0, 0, 8))
	_, stdout, _ = m.Run(t, "check")
	code, _, stderr := clitest.Certbook(t, append(pasted(t, stdout), "--set", "restart=none", "--yes", "--run-dir", m.RunDir)...)
	require.Zero(t, code, "the advice is for one cluster: %s", stderr)

	trees = []kubeadm.Tree{first.Copy(t), first.Copy(t), first.Copy(t)}
	m = masters(t, trees...)
	for _, p := range []piece{saPrivate, saPublic} {
		clitest.CopyFile(t, foreign.Path(p.path), trees[1].Path(p.path))
	}
	const odd = "/etc/kubernetes/pki/sa.key differs from that of m1, m3"
	for format, want := range map[string]string{
		"table": "m2: " + odd, "wide": odd, "csv": odd, "json": `"verdict": "attention"`, "yaml": "verdict: attention",
		"prometheus": "\ncertbook_verdict 1\n", "html": odd, "markdown": "differs from that of m1, m3", "junit": `<failure message="` + odd,
	} {
		code, stdout, stderr := m.Run(t, "check", "-o", format)
		require.Equal(t, 3, code, format)
		require.Contains(t, stdout+stderr, want, format)
	}
	code, stdout, _ = m.Run(t, "check", "-o", "nagios")
	require.Equal(t, 1, code)
	require.Contains(t, stdout, "WARNING - 3 masters: on m2, "+odd)

	metrics := filepath.Join(t.TempDir(), "certbook.prom")
	sent, notify := clitest.NotifyChannel(t)
	code, stdout, _ = m.Run(t, "run", "renew", "--metrics", metrics, "--notify", notify)
	require.Equal(t, 3, code)
	require.Contains(t, nodetest.Text(t, sent), "m2: "+odd)
	require.Contains(t, stdout, "certbook run restore-ca --set 'cas=[sa]' --set from=m1 -i "+m.Flags[1]+" ")
	written, err := os.ReadFile(metrics)
	require.NoError(t, err)
	require.Regexp(t, `certbook_verdict\S* 1\n`, string(written))
	code, stdout, _ = clitest.Certbook(t, "status", "--run-dir", m.RunDir)
	require.Equal(t, 3, code)
	require.Contains(t, stdout, odd)
	_, stdout, _ = clitest.Certbook(t, "report", "-o", "junit", "--run-dir", m.RunDir)
	require.Contains(t, stdout, odd, "the log gives the same verdict")
}

// TestCAIsAnnounced has a CA that ends long before the certificates which it has signed.
func TestCAIsAnnounced(t *testing.T) {
	t.Parallel()
	fresh := offline(t, kubeadm.Options{})
	for days, want := range map[int]int{5: 4, 360: 3, 370: 0} {
		m := clitest.Local(t, fresh.Copy(t))
		kubeadm.Reissue(t, m.Tree, []string{"ca"}, time.Now().AddDate(-9, 0, 0), time.Now().AddDate(0, 0, days))
		sent, channels := clitest.NotifyChannel(t)
		code, _, _ := m.Run(t, "run", "renew", "--unattended", "--notify", channels)
		require.Equal(t, want, code, days)
		if want == 0 {
			require.NoFileExists(t, sent)
			continue
		}
		message, err := os.ReadFile(sent)
		require.NoError(t, err)
		require.Contains(t, string(message), "certbook run extend-ca")
		if days == 5 {
			code, stdout, _ := m.Run(t, "run", "renew")
			require.Equal(t, 3, code)
			require.Contains(t, stdout, "renewal is due now")
		}
	}
}

// TestMinutesForMonths has a timer whose threshold keeps it from renewing in time.
func TestMinutesForMonths(t *testing.T) {
	t.Parallel()
	m := clitest.Local(t, offline(t, kubeadm.Options{}))
	timer := []string{"run", "renew", "--unattended", "--set", "renew_before=2m"}
	code, _, _ := m.Run(t, timer...)
	require.Zero(t, code, "nothing is held back yet")
	kubeadm.Reissue(t, m.Tree, []string{"apiserver"}, time.Now().AddDate(-1, 0, 0), time.Now().AddDate(0, 0, 8))
	code, _, stderr := m.Run(t, timer...)
	require.Equal(t, 3, code)
	require.Contains(t, stderr, "set renew_before in days")
}
