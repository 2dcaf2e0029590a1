package kube

import (
	"crypto/x509"
	"fmt"
	"slices"

	"certbook/actions/internal/model/handshake"
	"certbook/actions/kube/input"
)

// Several steps of a run examine the same certificates, and a repair does so before and after each run. Verifying
// signatures is the slowest part of that. Its result depends on nothing but the certificates, not even on the clock.
// So it is remembered, whether it is an error or nil. The caches are made for parsers: their method Parse calls a
// function unless it has seen the same bytes before.
var (
	verifiedSignatures = input.Cache[struct{}]{Most: rememberedBytes}
	verifiedChains     = input.Cache[struct{}]{Most: rememberedBytes}
)

// rememberedBytes limits the certificates in each cache. They hold no secret.
const rememberedBytes = 2 << 20

// verifySignature returns an error unless the key of ca has signed c. Unlike CheckSignatureFrom it accepts SHA-1, as old peers do.
func verifySignature(ca, c *x509.Certificate) error {
	question := slices.Concat(ca.RawSubjectPublicKeyInfo, c.RawTBSCertificate, c.Signature)
	_, err := verifiedSignatures.Parse(question, func([]byte) (struct{}, error) {
		return struct{}{}, ca.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature)
	})
	return err
}

// verifyChain is [handshake.Peer.Verify].
func verifyChain(peer handshake.Peer, chain, cas []*x509.Certificate) error {
	question := fmt.Appendln(nil, peer, len(chain))
	for _, c := range slices.Concat(chain, cas) {
		question = append(question, c.Raw...) // The encoding of a certificate says where it ends.
	}
	_, err := verifiedChains.Parse(question, func([]byte) (struct{}, error) { return struct{}{}, peer.Verify(chain, cas) })
	return err
}
