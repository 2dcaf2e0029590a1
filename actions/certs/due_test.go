package certs

import (
	"crypto/x509"
	"testing"
	"time"

	"certbook/actions/kube"

	"github.com/stretchr/testify/require"
)

// TestNextDue finds the certificate that a run renews first.
func TestNextDue(t *testing.T) {
	const day = 24 * time.Hour
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	ends := func(days int, by string) kube.Found {
		f := kube.Found{Cert: kube.Cert{RenewedBy: by}}
		f.Chain = []*x509.Certificate{{NotBefore: noon, NotAfter: noon.Add(time.Duration(days) * day)}}
		return f
	}
	require.Zero(t, nextDue(nil, 30*day))
	found := []kube.Found{{Cert: kube.Cert{RenewedBy: kube.ByKubeadm}}, ends(10, kube.ByKubelet), ends(300, kube.ByKubeadm), ends(100, kube.ByKubeadm), ends(200, kube.ByKubeadm)}
	require.Equal(t, noon.Add(70*day), nextDue(found, 30*day))
	require.Equal(t, noon.Add(70*day), nextDue(found, time.Hour), "not on the day of expiry")
	short := []kube.Found{ends(24, kube.ByKubeadm)}
	require.Equal(t, noon.Add(22*day), nextDue(short, 2*time.Minute), "nor if it lives for less than a month")
	require.Equal(t, noon.Add(16*time.Hour), nextDue([]kube.Found{ends(1, kube.ByKubeadm)}, 8*time.Hour), "an hourly timer is meant")
	require.Equal(t, noon.Add(10*day), nextDue(append(found, ends(40, "")), 30*day), "a CA")
	foreign := ends(20, kube.ByIssuer)
	foreign.Consumers = []string{kube.APIServer}
	require.Equal(t, noon.Add(20*day), nextDue(append(found, foreign, ends(5, kube.ByIssuer)), 30*day))
}
