package kube

import (
	"crypto/x509"
	"testing"

	"certbook/actions/internal/model/handshake"
	"certbook/actions/kube/kubetest"

	"github.com/stretchr/testify/require"
)

// TestRememberedSignaturesAreThoseOfCryptoX509 asks each question twice. The CAs have the same name, and the questions
// differ in as little as possible, so that an answer would be mistaken for that to another one.
func TestRememberedSignaturesAreThoseOfCryptoX509(t *testing.T) {
	var all []*x509.Certificate
	for range 2 {
		ca := kubetest.NewCA(t, "kubernetes")
		template := kubetest.Leaf(t, "client")
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
		leaf := kubetest.Issue(t, ca, template).Cert
		forged := append([]byte{}, leaf.Raw...)
		forged[len(forged)-1]++
		withOtherSignature, err := x509.ParseCertificate(forged)
		require.NoError(t, err)
		all = append(all, ca.Cert, leaf, withOtherSignature)
	}
	peers := []handshake.Peer{{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}, handshake.Server()}
	for range 2 {
		for _, ca := range all {
			for _, c := range all {
				require.Equal(t, ca.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature), verifySignature(ca, c))
				both := []*x509.Certificate{c, ca}
				for _, peer := range peers {
					for end := 1; end <= len(both); end++ {
						chain, cas := both[:end], both[end:]
						require.Equal(t, peer.Verify(chain, cas) == nil, verifyChain(peer, chain, cas) == nil)
					}
				}
			}
		}
	}
}
