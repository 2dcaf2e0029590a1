//go:build e2e

package e2e_test

import (
	"context"
	"testing"
	"time"

	"certbook/lab/cluster"

	"github.com/stretchr/testify/require"
)

// TestWithoutRuntimeTool has a master with neither crictl nor ctr. Only outdated processes are restarted there,
// and the proof and the check work.
func TestWithoutRuntimeTool(t *testing.T) {
	on(t, cluster.Options{Masters: 1})
	n := lab.Nodes[0]
	require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, n))

	// The lab mounts crictl into the master, so it cannot be deleted. It is covered by a file that is no program.
	shell(t, n, `set -e
: >/run/no-program
for tool in crictl ctr; do
	file=$(readlink -f "$(command -v $tool)")
	mount --bind /run/no-program "$file"
	echo "$file" >>/run/covered
done`)
	t.Cleanup(func() {
		_, err := lab.Shell(context.Background(), n, `xargs umount </run/covered && rm /run/covered /run/no-program`)
		require.NoError(t, err)
	})
	require.Empty(t, shell(t, n, `sh -c 'command -v crictl; command -v ctr; true'`))

	old, serialsBefore := containers(t), serials(t)
	renewal := succeeds(t)
	require.Empty(t, renewal.steps(n.Host)["verify"].Warnings, "the proof is complete")
	requireServed(t, serialsBefore)
	renewed := containers(t)
	require.Equal(t, old[n.Host+"/etcd"], renewed[n.Host+"/etcd"], "etcd reloads its certificates")
	require.NotEqual(t, old[n.Host+"/kube-scheduler"], renewed[n.Host+"/kube-scheduler"])
	require.NotEqual(t, old[n.Host+"/kube-controller-manager"], renewed[n.Host+"/kube-controller-manager"])

	requireUnchanged(t, succeeds(t))
	require.Equal(t, renewed, containers(t), "a second run restarts nothing")
	code, stdout, stderr, _ := call(t, "check", "-i", lab.Path("inventory.yaml"), "--run-dir", t.TempDir())
	require.Zero(t, code, "%s%s", stdout, stderr)

	shell(t, n, "touch -d tomorrow /etc/kubernetes/scheduler.conf")
	succeeds(t)
	restarted := containers(t)
	require.NotEqual(t, renewed[n.Host+"/kube-scheduler"], restarted[n.Host+"/kube-scheduler"])
	succeeds(t)
	require.Equal(t, restarted, containers(t), "a file from the future costs only one restart")
}
