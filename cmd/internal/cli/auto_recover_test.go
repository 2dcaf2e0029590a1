//go:build full

package cli

import (
	"fmt"
	"testing"
	"time"

	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestAutoRecover has masters that were switched off until their certificates had expired.
func TestAutoRecover(t *testing.T) {
	t.Parallel()
	first := good(t, "1.34.3")
	expired := []string{"apiserver", "etcd-peer", "admin.conf"}
	kubeadm.Reissue(t, first, expired, time.Now().AddDate(-1, 0, -1), time.Now().AddDate(0, 0, -1))
	single, m2, m1 := local(t, first.Copy(t)), local(t, first.Copy(t)), local(t, first)
	byOpenSSL{t, m2.tree}.edit("/etc/kubernetes/manifests/etcd.yaml", `--initial-cluster=`, "--initial-cluster=m1=https://127.0.0.2:2380,")
	cluster := func(root string) machine {
		putFile(t, first, "/root/inventory.yaml", fmt.Sprintf("version: 1\nhosts:\n  m1: {connection: local, root: %q}\n  m2: {connection: local, root: %q}\ngroups: {masters: {hosts: [m1, m2]}}\n", first.Root, root))
		return machine{flags: []string{"-i", first.Path("/root/inventory.yaml")}, dir: m1.dir}
	}
	run := func(m machine, flags ...string) (int, string) {
		code, stdout, stderr := m.run(t, append([]string{"run", "renew", "--unattended", "--set", "auto_recover=true"}, flags...)...)
		return code, stdout + stderr
	}
	old := serials(t, first)
	refuses := func(m machine, says string, flags ...string) {
		t.Helper()
		code, out := run(m, flags...)
		require.Equal(t, 1, code)
		require.Contains(t, out, says)
		requireOnly(t, m1.tree, old)
		requireOnly(t, m2.tree, old)
	}
	const advice = "certbook run recover"
	refuses(cluster(m2.tree.Root), advice, "--set", "auto_recover=false")
	refuses(cluster(m2.tree.Root), advice, "--limit", "m1")
	refuses(cluster(m2.tree.Root), "auto_recover has no effect", overlay(t, "- {id: gate, timeout: 1m}\n")...)
	refuses(cluster("/nonexistent"), "m2")
	refuses(m2, advice) // a timer on one of several masters

	for _, m := range []machine{cluster(m2.tree.Root), single} {
		code, _ := run(m)
		require.Zero(t, code)
	}
	for _, m := range []machine{m1, m2, single} {
		byOpenSSL{t, m.tree}.accepts(expired...)
	}
}
