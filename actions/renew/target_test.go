package renew

import (
	"crypto/x509"
	"path"
	"slices"
	"testing"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/steps/sans"
	"certbook/actions/kube"
	"certbook/actions/kube/kubetest"
	"certbook/engine"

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
		warnings := c.target.inherit(m.facts())
		require.Equal(t, c.want, c.target.algorithm, name)
		require.Equal(t, c.warns, len(warnings) > 0, name)
	}
}

func TestWarningOfWhatKubeadmDoesNotKeep(t *testing.T) {
	m := newFakeMaster(t)
	leaf := m.issue("kube-apiserver", 10).Cert
	leaf.EmailAddresses = []string{"ops@example.com"}
	renewed := target{Found: kube.Found{Cert: serverRole, Chain: []*x509.Certificate{leaf}}, algorithm: "ECDSA-P256"}
	warnings := renewed.inherit(m.facts())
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
		renewed.inherit(m.facts())
		require.Equal(t, adds, len(renewed.want.IPAddresses) > 0, damage)
	}
}

func TestLostCertificateGetsTheNamesOfASavedOne(t *testing.T) {
	savedBy := func(run string) string {
		return path.Join(engine.Workspace{Run: run, Step: "renew"}.Replaced(), apiserver+".crt")
	}
	const moved = pkiDir + "old/apiserver.crt"
	for name, c := range map[string]struct {
		names map[string]string // the name in each saved certificate, by its file; "" for a damaged file
		want  string
	}{
		"the one of the newest run":    {map[string]string{savedBy("1"): "first", savedBy("2"): "second", moved: "moved"}, "second"},
		"unless that is damaged":       {map[string]string{savedBy("1"): "first", savedBy("2"): ""}, "first"},
		"or else one that was moved":   {map[string]string{moved: "moved"}, "moved"},
		"without one, there is a hint": {nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFakeMaster(t)
			m.Delete(apiserver + ".crt")
			m.stopAPIServer()
			for file, dnsName := range c.names {
				template := kubetest.Leaf(t, "kube-apiserver")
				template.DNSNames, template.ExtKeyUsage = []string{dnsName}, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
				content := kubetest.Issue(t, kubetest.Signer(m.ca), template).PEM()
				if dnsName == "" {
					content = []byte("damaged")
				}
				m.Put(file, content)
			}
			lost := target{Found: missing(serverRole)}
			warnings := lost.reconstruct(t.Context(), m, m.facts(), []*x509.Certificate{m.ca.Cert})
			if c.want == "" {
				require.Len(t, warnings, 1)
				require.Contains(t, warnings[0], "if it had more (certSANs), they are unknown")
				return
			}
			require.Empty(t, warnings)
			require.Contains(t, lost.want.DNSNames, c.want)
			for _, other := range c.names {
				require.Equal(t, other == c.want, slices.Contains(lost.want.DNSNames, other), other)
			}
		})
	}
}

func TestServedCertificateIsFoundAtThePortOfItsFile(t *testing.T) {
	m := newFakeMaster(t)
	peer := target{Found: kube.Find(kube.Inventory(m.layout(), nil), "etcd-peer")}
	require.Equal(t, peer.Leaf().Raw, peer.stillServed(t.Context(), m, m.layout()).Raw)
}
