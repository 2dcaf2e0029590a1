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
	require.Equal(t, noon.Add(18*day), nextDue(append(found, foreign, ends(5, kube.ByIssuer)), 30*day), "a program renews one that is so short-lived")
	foreign.Renewable = true
	require.Equal(t, noon.Add(-10*day), nextDue(append(found, foreign), 30*day), "it is in the place of one of kubeadm's")
}

func TestLeadTimeIsLongEnoughForADailyTimer(t *testing.T) {
	for name, c := range map[string]struct{ lifetime, before, want time.Duration }{
		"a day is enough":                      {lifetime: 365 * day, before: day, want: day},
		"less becomes a month":                 {lifetime: 365 * day, before: day - time.Second, want: 30 * day},
		"a short life gets a twelfth":          {lifetime: 30 * day, before: time.Minute, want: 60 * time.Hour},
		"but never less than the user has set": {lifetime: day, before: 8 * time.Hour, want: 8 * time.Hour},
	} {
		f := kube.Found{Chain: []*x509.Certificate{{NotBefore: noon, NotAfter: noon.Add(c.lifetime)}}}
		require.Equal(t, c.want, leadTime(f, c.before), name)
	}
}

func TestCertificateOfAnExternalCAIsDueAheadOfItsEnd(t *testing.T) {
	for _, renewedBy := range []string{kube.ByKubelet, kube.ByIssuer} {
		found := external(endingIn(100, kube.Cert{RenewedBy: renewedBy}))
		require.Equal(t, noon.Add(70*day), nextDue([]kube.Found{found}, 30*day), renewedBy)
	}
}
