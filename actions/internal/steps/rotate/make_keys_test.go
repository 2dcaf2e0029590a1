package rotate

import (
	"testing"

	"certbook/actions/internal/hostio/credentials/clustertest"
	"certbook/actions/internal/model/pki"
	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

// One run backs out two rotations. That of etcd has already lost its other key, so it has no direction to record.
func TestOnlyRotationsWithTwoKeysTurn(t *testing.T) {
	t.Parallel()
	c := clustertest.New(t)
	m1, fresh := c.Master("m1"), c.Successor(c.CA)
	m1.Put(pkiDir+"ca.crt", c.CA.CertPEM(), fresh.CertPEM())
	rotations := []pki.Rotation{
		{Name: pki.ClusterCA, From: "m1", Target: string(c.CA.CertPEM()), Other: string(fresh.CertPEM()), Back: true},
		{Name: pki.EtcdCA, From: "m1", Target: string(c.Etcd.CertPEM()), Back: true},
	}

	nodetest.RunStep(t, &makeKeys{Rotations: rotations, Host: "m1"}, m1)

	recorded := pki.KeyOrder(m1.Text(pki.OrderFile(pki.ClusterCA)))
	require.True(t, recorded.GoesBack(pki.ParseBundle([]byte(m1.Text(pkiDir+"ca.crt")))))
	require.NoFileExists(t, m1.At(pki.OrderFile(pki.EtcdCA)))
}
