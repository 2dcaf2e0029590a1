//go:build full

package commands_test

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestViewsAgreeWithTheHost compares the expiry in status, report and metrics with the file on a master,
// after runs that end in different ways.
func TestViewsAgreeWithTheHost(t *testing.T) {
	t.Parallel()
	s, runs := clitest.NewCustomized(t), t.TempDir()
	prom := filepath.Join(s.Dir, "m.prom")
	start := func(want int, args ...string) string {
		t.Helper()
		code, stdout, stderr := clitest.Certbook(t, append(args, "--yes", "--run-dir", runs, "--metrics", prom)...)
		require.Equal(t, want, code, stdout+stderr)
		return stdout
	}
	renew := func(want int, overlay string) string {
		t.Helper()
		require.NoError(t, os.WriteFile(s.Site, []byte("version: 1\nname: site\n"+overlay), 0o600))
		return start(want, "run", "-i", s.Inventory, "-l", "m1", "-f", s.Site)
	}
	views := func() (shown, page string) {
		_, shown, _ = clitest.Certbook(t, "status", "--run-dir", runs)
		_, page, _ = clitest.Certbook(t, "report", "-o", "markdown", "--run-dir", runs)
		return shown, page
	}
	agree := func() (shown, page string) {
		t.Helper()
		pair, err := tls.LoadX509KeyPair(s.Dir+"/m1/etc/kubernetes/pki/apiserver.crt", s.Dir+"/m1/etc/kubernetes/pki/apiserver.key")
		require.NoError(t, err)
		written, err := os.ReadFile(prom)
		require.NoError(t, err)
		end := pair.Leaf.NotAfter.UTC()
		require.Regexp(t, fmt.Sprintf(`(?m)^x509_cert_not_after\{.*/apiserver\.crt.* %d$`, end.Unix()), string(written))
		_, all, _ := clitest.Certbook(t, "status", "-o", "json", "--run-dir", runs)
		require.Contains(t, all, end.Format(time.RFC3339))
		_, all, _ = clitest.Certbook(t, "report", "--run-dir", runs)
		require.Regexp(t, `/apiserver\.crt</small>.*\n<td><time datetime="`+end.Format(time.RFC3339), all)
		return views()
	}

	_, tests, _ := clitest.Certbook(t, "check", "-i", s.Inventory, "-l", "m1", "-o", "junit")
	require.Contains(t, tests, `<failure message="due">`)

	summary := renew(3, "insert: [{before: gate, steps: [{id: window, action: postpone, with: {reason: only on Sundays}}]}]")
	require.Contains(t, summary, "expire in 8 days")
	shown, page := agree()
	for _, text := range []string{summary, shown, page} {
		require.Regexp(t, `(?is)postponed.*only on Sundays`, text)
	}

	summary = renew(1, "insert: [{after: renewed_good, steps: [{id: smoke, action: assert, with: {that: false}}]}]")
	require.NotContains(t, summary, "verified")
	shown, _ = agree()
	require.Contains(t, shown, "first expiry  in 8 days")

	renew(5, "plays: [{name: renew, on_failure: stop}]\ninsert: [{after: renew, steps: [{id: smoke, action: run-command, with: {argv: [test, -e, fine], read_only: true}}]}]")
	shown, page = views()
	require.NotContains(t, shown, "unknown on m1", "the cluster was checked after the failure")
	require.Contains(t, shown, "first expiry  in 8 days", "m2 and m3 are still due")
	require.NotContains(t, page, "8 days")
	clitest.Certbook(t, "run", "check", "--yes", "-i", s.Inventory, "--run-dir", runs)
	shown, _ = views()
	require.Regexp(t, `(?s)last check .*of renew is unfinished`, shown)

	require.NoError(t, os.WriteFile(s.Dir+"/m1/fine", nil, 0o600))
	require.Contains(t, start(0, "resume"), "  renewed ")
	shown, page = agree()
	require.Regexp(t, `ok, renewed \d\d certificates`, shown)
	require.Regexp(t, `^# \d\d certificates renewed`, page)
	require.NotContains(t, shown, "unfinished")
}
