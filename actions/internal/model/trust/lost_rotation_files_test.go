package trust

import (
	"testing"

	"certbook/actions/internal/hostio/credentials/clustertest"
	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

func TestAdviceWhenTheNewKeyIsLost(t *testing.T) {
	keeping := func(name string, ids ...string) Host {
		machine := hosttest.NewFake()
		for _, id := range ids {
			machine.Put(pki.KeptKey(pki.ClusterCA, id), nil)
		}
		h := master(name, "1234")
		h.Authorities[0].Stage = pki.StageTrust
		h.Authorities[0].Former = "1"
		h.Authorities[0].Private = true
		require.NoError(t, h.NoteNewKeys(t.Context(), machine))
		return h
	}
	require.Regexp(t, "^a: the rotation of ca cannot be finished.*stage=back .*\n$", said(keeping("a"), keeping("b", "1")))
	require.Regexp(t, "^a: the rotation of ca is at stage 1 .*stage=sign .*\n$", said(keeping("a"), keeping("b", "new")))

	damaged := master("b", "1234")
	damaged.Authorities[0].Key = ""
	damaged.Authorities[0].Damage = "ca.crt cannot be read"
	require.Regexp(t, "b: ca.crt cannot be read.*restore-ca", said(keeping("a", "new"), damaged))
}

func TestForgottenKeys(t *testing.T) {
	c := clustertest.New(t)
	m1 := c.Master("m1")
	successor := c.Successor(c.FrontProxy)
	cures := func(bundle ...[]byte) (list []string) {
		m1.Put(clustertest.PKI+"front-proxy-ca.crt", bundle...)
		layout, err := node.Survey(t.Context(), m1)
		require.NoError(t, err)
		findings, err := ForgottenKeys(t.Context(), m1, layout, kube.Inventory(layout, nil))
		require.NoError(t, err)
		for _, f := range findings {
			list = append(list, f.Cure)
		}
		return list
	}
	require.Empty(t, cures(successor.CertPEM()))
	m1.Put(pki.KeptKey(pki.FrontProxyCA, clustertest.KeyID(c.FrontProxy)), c.FrontProxy.KeyPEM(t))
	require.Empty(t, cures(successor.CertPEM(), c.FrontProxy.CertPEM()))
	require.Equal(t, []string{pki.RotateCommand(pki.StageDrop, pki.FrontProxyCA).String()}, cures(successor.CertPEM()))
}
