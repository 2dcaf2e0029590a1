//go:build full

package customizing_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestOwnPlaybookWithoutQuorum runs playbooks for one master at a time on masters on which everything has expired.
func TestOwnPlaybookWithoutQuorum(t *testing.T) {
	t.Parallel()
	box := clitest.RunningSandbox(t, -26*time.Hour)
	run := func(command, text string) (int, string) {
		book := filepath.Join(t.TempDir(), "mine.yaml")
		nodetest.Put(t, book, text, 0o600)
		args := append(strings.Fields(command), book, "--run-dir", t.TempDir(), "-i", box.Inventory())
		code, stdout, stderr := clitest.Certbook(t, args...)
		return code, stdout + stderr
	}
	_, readme, _ := strings.Cut(nodetest.Text(t, "../../../README.md"), "# mine.yaml\n")
	readme, _, _ = strings.Cut(readme, "```")
	const lost = "etcd cannot get a quorum, because its certificates have expired on m2, m3"

	code, out := run("plan", readme)
	require.Equal(t, 1, code)
	require.Contains(t, out, lost)

	peer := filepath.Join(box.Dir, "m1/etc/kubernetes/pki/etcd/peer.crt")
	before := nodetest.Text(t, peer)
	code, out = run("run --yes", readme)
	require.Equal(t, 1, code)
	require.Contains(t, out, lost)
	require.Contains(t, out, "certbook run recover -i ")
	require.Equal(t, before, nodetest.Text(t, peer))

	code, _ = run("plan", strings.Replace(readme, "serial: 1", "serial: 2", 1))
	require.Zero(t, code, "two renewed members are a quorum")

	for _, step := range []string{"action: wait-ready, with: {within: 20s}", "action: restart-container, with: {force: true, wait: 20s}"} {
		code, out = run("run --yes", "version: 1\nname: mine\nplays: {name: p, hosts: m1, steps: {id: a, "+step+"}}\n")
		require.Equal(t, 1, code)
		require.Contains(t, out, lost, step)
	}
}
