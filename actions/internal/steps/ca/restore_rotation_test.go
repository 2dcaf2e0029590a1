package ca

import (
	"testing"

	"certbook/actions/internal/hostio/credentials/clustertest"
	"certbook/actions/internal/model/pki"

	"github.com/stretchr/testify/require"
)

// No replaced file is left, m1 has reached the stage sign, and m2 has not.
func TestRestoreBothKeysOfServiceAccounts(t *testing.T) {
	t.Parallel()
	c := clustertest.New(t)
	m1, m2 := c.Master("m1"), c.Master("m2")
	successor := c.NewCA("sa")
	old := m1.Text(pkiDir + "sa.pub")
	fresh := "# " + pki.Mark(clustertest.KeyID(c.SA)) + "\n" + pki.EncodeKey(successor.Cert.RawSubjectPublicKeyInfo)
	m1.Put(pki.DraftFile(pki.SA), []byte(fresh))
	m1.Put(pkiDir+"sa.key", successor.KeyPEM(t))
	for _, h := range []*clustertest.Host{m1, m2} {
		h.Put(pki.KeptKey(pki.SA, clustertest.KeyID(c.SA)), c.SA.KeyPEM(t))
		h.Put(pki.KeptKey(pki.SA, clustertest.KeyID(successor)), successor.KeyPEM(t))
		h.Delete(pkiDir + "sa.pub")
	}
	chosen := choose(t, chooseCAs{Names: pki.Names}, m1, m2)
	require.Equal(t, []string{"sa.pub: missing, restored with both keys of the rotation"}, install(t, "m1", m1, chosen))
	install(t, "m2", m2, chosen)
	require.Equal(t, fresh+old, m1.Text(pkiDir+"sa.pub"))
	require.Equal(t, old+fresh, m2.Text(pkiDir+"sa.pub"))
}
