package kube

import (
	"crypto/x509"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
)

const day = 24 * time.Hour

// validFor returns a certificate that has a lifetime, of which some time is left at noon.
func validFor(lifetime, left time.Duration) *x509.Certificate {
	end := kubetest.Noon.Add(left)
	return &x509.Certificate{NotBefore: end.Add(-lifetime), NotAfter: end}
}

func TestWhenACertificateBecomesDue(t *testing.T) {
	const threshold = 30 * day
	ofKubeadm := Cert{Kind: KindPKI, RenewedBy: ByKubeadm}
	ofKubelet := Cert{Kind: KindPEM, RenewedBy: ByKubelet}
	ofIssuer := Cert{Kind: KindPKI, RenewedBy: ByIssuer}
	for name, c := range map[string]struct {
		cert            Cert
		lifetime, dueAt time.Duration
	}{
		"kubeadm's, at the threshold":                        {ofKubeadm, 365 * day, threshold},
		"kubeadm's, even with a short life":                  {ofKubeadm, 40 * day, threshold},
		"the kubelet's, at the threshold":                    {ofKubelet, 365 * day, threshold},
		"the kubelet's, at a tenth of a short life":          {ofKubelet, 100 * day, 10 * day},
		"another issuer's, at the threshold":                 {ofIssuer, 31 * day, threshold},
		"another issuer's that would always be due, a tenth": {ofIssuer, threshold, 3 * day},
	} {
		stateWith := func(left time.Duration) State {
			return Found{Cert: c.cert, Chain: []*x509.Certificate{validFor(c.lifetime, left)}}.State(kubetest.Noon, threshold)
		}
		require.Equal(t, OK, stateWith(c.dueAt+time.Second), name)
		require.Equal(t, Due, stateWith(c.dueAt), name)
	}
}

func TestAChainIsValidWhileAllOfItsCertificatesAre(t *testing.T) {
	leaf, younger, shorter := validFor(100*day, 50*day), validFor(100*day, 90*day), validFor(100*day, 20*day)
	notBefore, notAfter := Found{Chain: []*x509.Certificate{leaf, younger, shorter}}.Validity()
	require.Equal(t, younger.NotBefore, notBefore)
	require.Equal(t, shorter.NotAfter, notAfter)

	notBefore, notAfter = Found{}.Validity()
	require.Zero(t, notBefore)
	require.Zero(t, notAfter)
}

func TestTheReasonForARenewal(t *testing.T) {
	for state, want := range map[State]string{OK: "", Due: "less than 30d left", Expired: "expired", Missing: "missing"} {
		require.Equal(t, want, state.Why(30*day))
	}
}
