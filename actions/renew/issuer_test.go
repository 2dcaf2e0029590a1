package renew

import (
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube"
)

// ofCorp returns a certificate with another issuer. mark is what the examination says about who renews it.
func ofCorp(f kube.Found, mark string) kube.Found {
	leaf := *f.Leaf()
	leaf.Issuer.CommonName = "Corp"
	f.Chain, f.RenewedBy = []*x509.Certificate{&leaf}, mark
	return f
}

func TestOnlyAPersonChangesAnIssuer(t *testing.T) {
	layout, ca := newFakeMaster(t).layout(), caEndingIn(3000)
	good, due := ofCorp(endingIn(100, serverRole), kube.ByIssuer), ofCorp(endingIn(10, serverRole), kube.ByIssuer)
	document, timer := Operator{NotForcing: true}, Operator{Unattended: true}
	for title, c := range map[string]struct {
		step  RenewCerts
		found kube.Found
		want  string
		warns bool
	}{
		"without settings":        {RenewCerts{}, good, "nothing", false},
		"due":                     {RenewCerts{}, due, "skip as external-ca", false},
		"a validity":              {RenewCerts{Validity: days(730)}, good, "nothing", true},
		"a validity, and due":     {RenewCerts{Validity: days(730)}, due, "skip as external-ca", true},
		"a new name":              {RenewCerts{AddSANs: []string{"api.example"}}, good, "fail", false},
		"a name that is gone":     {RenewCerts{RemoveSANs: []string{"api.example"}}, good, "nothing", false},
		"force in a document":     {RenewCerts{Force: true, operator: document}, good, "nothing", true},
		"force in a timer":        {RenewCerts{Force: true, operator: timer}, good, "nothing", true},
		"force in the command":    {RenewCerts{Force: true}, good, "renew", false},
		"expired":                 {RenewCerts{operator: document}, ofCorp(endingIn(-1, serverRole), kube.ByKubeadm), "renew", false},
		"unknown, and a validity": {RenewCerts{Validity: days(730)}, ofCorp(good, kube.ByKubeadm), "nothing", true},
		"unknown and due":         {RenewCerts{operator: document}, ofCorp(due, kube.ByKubeadm), "renew", false},
		"unknown and due, timer":  {RenewCerts{operator: timer}, ofCorp(due, kube.ByKubeadm), "skip as external-ca", false},
	} {
		c.step.Before = month
		target := c.step.newTarget(c.found, ca, noon)
		require.Equal(t, c.want, c.step.decide(&target, ca, layout, noon).summary(), title)
		require.Equal(t, c.warns, c.step.warnOfKeptIssuers([]kube.Found{ca, c.found}, noon) != nil, title)
	}
}

func TestUnattendedRunRefusesToMendACertificateOfAnotherIssuer(t *testing.T) {
	m := newFakeMaster(t)
	m.ca.Cert.Subject.CommonName, m.ca.Cert.RawSubject = "Corp", nil
	m.putPair(apiserver, m.withName("api.corp"))
	m.Delete(apiserver + ".key")

	_, err := (&RenewCerts{Before: month, Names: []string{"apiserver"}, operator: Operator{Unattended: true}}).Check(t.Context(), m)
	require.ErrorContains(t, err, `does not replace its issuer "CN=Corp"`)
	res := m.check(&RenewCerts{Before: month, Names: []string{"apiserver"}})
	require.Len(t, res.Changes, 1)
}
