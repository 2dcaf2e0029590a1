//go:build full

package renewal_test

import (
	"fmt"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestAutoRecover has masters that were switched off until their certificates had expired.
func TestAutoRecover(t *testing.T) {
	t.Parallel()
	first := good(t, "1.34.3")
	expired := []string{"apiserver", "etcd-peer", "admin.conf"}
	kubeadm.Reissue(t, first, expired, time.Now().AddDate(-1, 0, -1), time.Now().AddDate(0, 0, -1))
	single, m2, m1 := clitest.Local(t, first.Copy(t)), clitest.Local(t, first.Copy(t)), clitest.Local(t, first)
	byOpenSSL{t, m2.Tree}.edit("/etc/kubernetes/manifests/etcd.yaml", `--initial-cluster=`, "--initial-cluster=m1=https://127.0.0.2:2380,")
	cluster := func(root string) clitest.Machine {
		clitest.PutFile(t, first, "/root/inventory.yaml", fmt.Sprintf("version: 1\nhosts:\n  m1: {connection: local, root: %q}\n  m2: {connection: local, root: %q}\ngroups: {masters: {hosts: [m1, m2]}}\n", first.Root, root))
		return clitest.Machine{Flags: []string{"-i", first.Path("/root/inventory.yaml")}, RunDir: m1.RunDir}
	}
	run := func(m clitest.Machine, flags ...string) (int, string) {
		code, stdout, stderr := m.Run(t, append([]string{"run", "renew", "--unattended", "--set", "auto_recover=true"}, flags...)...)
		return code, stdout + stderr
	}
	old := clitest.Serials(t, first)
	refuses := func(m clitest.Machine, says string, flags ...string) {
		t.Helper()
		code, out := run(m, flags...)
		require.Equal(t, 1, code)
		require.Contains(t, out, says)
		clitest.RequireOnly(t, m1.Tree, old)
		clitest.RequireOnly(t, m2.Tree, old)
	}
	const advice = "certbook run recover"
	refuses(cluster(m2.Tree.Root), advice, "--set", "auto_recover=false")
	refuses(cluster(m2.Tree.Root), advice, "--limit", "m1")
	refuses(cluster(m2.Tree.Root), "auto_recover has no effect", clitest.Overlay(t, "- {id: gate, timeout: 1m}\n")...)
	refuses(cluster("/nonexistent"), "m2")
	refuses(m2, advice) // a timer on one of several masters

	for _, m := range []clitest.Machine{cluster(m2.Tree.Root), single} {
		code, _ := run(m)
		require.Zero(t, code)
	}
	for _, m := range []clitest.Machine{m1, m2, single} {
		byOpenSSL{t, m.Tree}.accepts(expired...)
	}
}
