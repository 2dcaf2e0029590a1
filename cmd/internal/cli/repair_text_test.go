package cli

import (
	"testing"
	"time"

	"certbook/actions/certs"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

func TestRepairDoesNotWarnOfTheKubeconfigThatItUpdates(t *testing.T) {
	master, now := hosttest.NewFake(), time.Now()
	master.SetNow(now)
	ca := nodetest.ControlPlane(t, master, now)
	old := nodetest.Issue(t, &ca, "kubernetes-admin", now.Add(-nodetest.Day), now.Add(nodetest.Day))
	for _, home := range []string{"/home/ann", "/home/ops"} {
		master.Put(home+"/.kube/config", []byte(nodetest.Kubeconfig(t, ca, old, "kubernetes", "kubernetes-admin")))
	}
	found, err := (&certs.CheckExpiry{Homes: []string{"/home/*"}}).Check(t.Context(), master)
	require.NoError(t, err)
	steps := map[string][]*engine.StepReport{"m1": {{Outputs: found.Outputs, Warnings: found.Warnings}}}
	shown := withoutWarningsAbout("/home/ops/.kube/config", steps)["m1"][0].Warnings
	require.Len(t, shown, 1)
	require.Contains(t, shown[0], "/home/ann/")
	require.Len(t, steps["m1"][0].Warnings, 2, "the report itself keeps it")
}
