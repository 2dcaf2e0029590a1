//go:build e2e

package e2e_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// TestWorkers brings back a worker of a cluster that was dead for so long that the
// certificate of its kubelet has ended, too. The control plane comes first.
func TestWorkers(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs a lab of its own and two recoveries: make e2e-all; cmd/acceptance does it with real kubeadm")
	}
	on(t, cluster.Options{Masters: 1, Worker: true})
	w, all := lab.Workers[0], slices.Concat(lab.Nodes, lab.Workers)
	require.NoError(t, lab.Expire(t.Context(), -time.Minute, all...))
	require.NoError(t, lab.RestartAll(t.Context(), all...))
	silent := time.Now()
	eventually(t, func() error { // nothing but a person brings it back
		said := shell(t, w, "journalctl -u kubelet --since '1 minute ago' --no-pager")
		if !strings.Contains(said, "bootstrap-kubelet.conf: no such file") {
			return errors.New("the kubelet does not want bootstrap-kubelet.conf")
		}
		return nil
	})

	time.Sleep(time.Until(silent.Add(100 * time.Second))) // a node is lost when it was silent for 90 seconds
	recovered := play(t, "recover")
	require.Equal(t, attention, recovered.code, recovered.stderr)
	t.Log(recovered.findings())
	require.Contains(t, recovered.findings(), "node "+w.Name+" is lost")
	require.Contains(t, recovered.findings(), "certbook run kubelets")

	const pem = "/var/lib/kubelet/pki/kubelet-client-current.pem"
	old := onDisk(t, w, pem)
	exchange := "exchange=" + t.TempDir()
	r := succeeds(t, "kubelets", "--set", exchange)
	figures(t, "a worker is back after %.1f s", r.took.Seconds())
	printSteps(t, r)
	eventually(t, func() error { return lab.Healthy(t.Context()) }) // the worker is one of its nodes
	is := onDisk(t, w, pem)
	require.Equal(t, old.Subject.String(), is.Subject.String())
	require.Greater(t, time.Until(is.NotAfter), 360*24*time.Hour)
	requireWorks(t)
	requireUnchanged(t, succeeds(t, "kubelets", "--set", exchange))
}
