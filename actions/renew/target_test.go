package renew

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"

	"certbook/actions/internal/issue"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/sans"

	"github.com/stretchr/testify/require"
)

func TestWhatIsExpectedOfASuccessor(t *testing.T) {
	for name, c := range map[string]struct {
		target    target
		end       issue.End
		isNoModel bool
	}{
		"a renewal":          {target{}, issue.EndsLater, false},
		"a forced renewal":   {target{notDue: true}, issue.MayEndSooner, false},
		"signed by Certbook": {target{certbookSigns: true}, issue.MayEndSooner, false},
		"a repair":           {target{damage: "unreadable"}, issue.MayEndSooner, true},
		"with its dates":     {target{keepsDates: true}, issue.EndsAsAsked, false},
		"with a validity":    {target{validity: year}, issue.EndsAsAsked, false},
		"with another name":  {target{sansChange: sans.Change{Add: []string{"api.example"}}}, issue.EndsLater, true},
	} {
		request := c.target.expected()
		require.Equal(t, c.end, request.End, name)
		require.Equal(t, c.isNoModel, request.OldFileIsNoModel, name)
	}
}

func TestKeyTypeOfASuccessor(t *testing.T) {
	const old, usual = "ECDSA-P256", "RSA-2048"
	m := newFakeMaster(t)
	found := kube.Inventory(m.layout(), nil)
	for name, c := range map[string]struct {
		target target
		want   string
		warns  bool
	}{
		"is the cluster's, with a warning":    {target{Found: kube.Find(found, "apiserver")}, usual, true},
		"without one for a kubeconfig":        {target{Found: kube.Find(found, "admin.conf")}, usual, false},
		"stays if the dates are kept as well": {target{Found: kube.Find(found, "apiserver"), keepsDates: true}, old, false},
	} {
		c.target.algorithm = usual
		warnings := c.target.inherit(c.target.Found, m.facts())
		require.Equal(t, c.want, c.target.algorithm, name)
		require.Equal(t, c.warns, len(warnings) > 0, name)
	}
}

func TestWarningOfWhatKubeadmDoesNotKeep(t *testing.T) {
	m := newFakeMaster(t)
	leaf := m.issue("kube-apiserver", 10).Cert
	leaf.EmailAddresses = []string{"ops@example.com"}
	renewed := target{Found: kube.Found{Cert: serverRole, Chain: []*x509.Certificate{leaf}}, algorithm: "ECDSA-P256"}
	warnings := renewed.inherit(renewed.Found, m.facts())
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0], "ops@example.com")
	require.Empty(t, renewed.want.EmailAddresses)
}

func TestOnlyARepairAddsTheAddressesOfTheHost(t *testing.T) {
	m := newFakeMaster(t)
	leaf := m.issue("kube-apiserver", 10).Cert
	leaf.IPAddresses = nil
	for damage, adds := range map[string]bool{"": false, "lacks an address of this host": true} {
		renewed := target{Found: kube.Found{Cert: serverRole, Chain: []*x509.Certificate{leaf}}, damage: damage}
		renewed.inherit(renewed.Found, m.facts())
		require.Equal(t, adds, len(renewed.want.IPAddresses) > 0, damage)
	}
}

func TestServedCertificateIsFoundAtThePortOfItsFile(t *testing.T) {
	m := newFakeMaster(t)
	peer := target{Found: kube.Find(kube.Inventory(m.layout(), nil), "etcd-peer")}
	require.Equal(t, certificate.EncodeChain(peer.Chain), m.facts().stillServed(t.Context(), m.layout(), peer.Path))
}

func TestWhatKubeadmDropsIsNamed(t *testing.T) {
	handMade := x509.Certificate{
		Subject:               pkix.Name{CommonName: "kube-apiserver"},
		DNSNames:              []string{"kubernetes"},
		EmailAddresses:        []string{"ops@example.net"},
		CRLDistributionPoints: []string{"http://pki.example.net/ca.crl"},
	}
	lost := reduceForKubeadm(&handMade)
	require.Len(t, lost, 2)
	require.Contains(t, lost[0], "ops@example.net")
	require.Equal(t, "http://pki.example.net/ca.crl", lost[1])
}
