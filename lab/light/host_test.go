//go:build full

package light_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/light"
)

func TestRenewalOnALightHost(t *testing.T) {
	host := light.Start(t, light.Options{})
	require.Contains(t, host.Must(t, "certbook check"), "valid")

	old := host.Certificate(t, "scheduler.conf")
	host.Must(t, "certbook run --yes --set force=true")
	require.NotEqual(t, old.SerialNumber, host.Certificate(t, "scheduler.conf").SerialNumber)
	host.Must(t, "certbook check")
	require.Contains(t, host.Must(t, "kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes"), host.Node)
}
