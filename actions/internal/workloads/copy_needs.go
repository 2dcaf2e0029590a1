package workloads

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"

	"certbook/actions/internal/kubeapi"
	"certbook/actions/internal/pki"
	"certbook/actions/internal/signer"
	"certbook/actions/kube"
	"certbook/schema/display"
)

// This file decides what a copy of a CA, or of a certificate that the CA has signed, needs when that CA
// changes. It does no I/O.

// needKind says what is wrong with a certificate in a Secret or ConfigMap.
type needKind int

const (
	lacksTarget   needKind = iota // It is the CA that is to go, and the one that remains is not beside it.
	signedByOther                 // The CA that is to go has signed it.
	trustsOther                   // It is the CA that is to go.
	endsEarlier                   // It is a CA with the end that it had before an extension.
)

// stageOrder lists the stages of a rotation.
var stageOrder = []string{pki.StageTrust, pki.StageSign, pki.StageDrop}

// notAfter reports whether a stage is the limit or comes before it. "" comes before all stages.
func notAfter(stage, limit string) bool {
	return slices.Index(stageOrder, stage) <= slices.Index(stageOrder, limit)
}

// need is one thing that must change in a Secret or ConfigMap.
type need struct {
	kind  needKind
	block kubeapi.Block
	ca    changedCA

	due      string // It can be met once the hosts are at this stage. It is "" for an extension.
	breaksAt string // From this stage on, the copy does not work unless the need is met. "" is no stage.
	obstacle string // This says why Certbook cannot meet it.
}

// changedCA is a CA that a run rotates or extends.
type changedCA struct {
	name string
	file string // The masters have it there.

	rotation      pki.Rotation // It has its target, except in a plan that has yet to make that.
	target, other pki.Member

	extension pki.ChosenCA
	extended  *x509.Certificate // This is nil while the master does not have the extended certificate.
}

// isRotated tells a rotation from an extension.
func (c changedCA) isRotated() bool { return c.rotation.Name != "" }

// isTarget reports whether a block is the certificate of the CA that remains.
func (c changedCA) isTarget(b kubeapi.Block) bool { return isRoot(b) && keyIDOf(b) == c.target.ID }

// isOther reports whether a block is the certificate of the CA that is to go, or has gone.
func (c changedCA) isOther(b kubeapi.Block) bool {
	if !isRoot(b) {
		return false
	}
	if c.other.ID != "" {
		return keyIDOf(b) == c.other.ID
	}
	return c.target.Related(pki.FirstMember(pki.EncodeCert(b.Cert)))
}

// isExtended reports whether a block is a certificate of the extended CA, with whichever end.
func (c changedCA) isExtended(b kubeapi.Block) bool {
	return b.Cert != nil && keyIDOf(b) == c.extension.KeyID && pki.SameCA(b.Cert, pki.FirstCert(c.extension.Public))
}

func isRoot(b kubeapi.Block) bool {
	return b.Cert != nil && bytes.Equal(b.Cert.RawIssuer, b.Cert.RawSubject)
}

func keyIDOf(b kubeapi.Block) string { return pki.KeyID(b.Cert.RawSubjectPublicKeyInfo) }

// textOf returns the blocks that are in the same text as b.
func textOf(h kubeapi.Holder, b kubeapi.Block) []kubeapi.Block {
	return slices.DeleteFunc(slices.Clone(h.Blocks), func(other kubeapi.Block) bool { return !b.InSameText(other) })
}

// othersIn returns the certificates of the CA that is to go which the masters vouch for. After the drop,
// only an object itself may still have one.
func (c changedCA) othersIn(h kubeapi.Holder) (others pki.Bundle) {
	if c.other.Cert != nil {
		return pki.Bundle{c.other}
	}
	for _, b := range h.Blocks {
		if isRoot(b) && c.target.Replaces(keyIDOf(b)) {
			others = append(others, pki.FirstMember(pki.EncodeCert(b.Cert)))
		}
	}
	return others
}

// isSignedByOneOf reports whether one of some CAs has signed a certificate.
func isSignedByOneOf(cert *x509.Certificate, cas pki.Bundle) bool {
	return slices.ContainsFunc(cas, func(ca pki.Member) bool {
		return ca.Cert != nil && kube.Leads([]*x509.Certificate{cert}, []*x509.Certificate{ca.Cert})
	})
}

// needsOf returns what must change in an object because of this CA.
func (c changedCA) needsOf(h kubeapi.Holder, now time.Time) (needs []need) {
	if !c.isRotated() {
		return c.needsOfExtension(h)
	}
	others := c.othersIn(h)
	for _, b := range h.Blocks {
		switch {
		case b.Cert == nil:
		case c.isOther(b):
			if c.needsTargetBeside(h, b) {
				needs = append(needs, need{kind: lacksTarget, block: b, ca: c, due: pki.StageTrust, breaksAt: c.stopsVerifyingAt(b)})
			}
			needs = append(needs, need{kind: trustsOther, block: b, ca: c, due: pki.StageDrop})
		case keyIDOf(b) == c.target.ID: // The API server presents this one for clients that only know the other CA.
		case now.After(b.Cert.NotAfter): // The rotation cannot break what has stopped working.
		case isSignedByOneOf(b.Cert, others):
			needs = append(needs, need{kind: signedByOther, block: b, ca: c, due: pki.StageSign, breaksAt: pki.StageDrop})
		}
	}
	return needs
}

// needsTargetBeside reports whether a copy of the other CA lacks the target. A CA in the same text as a
// certificate of a client or server is only its chain, if the object trusts the target somewhere else.
func (c changedCA) needsTargetBeside(h kubeapi.Holder, b kubeapi.Block) bool {
	text := textOf(h, b)
	isChain := slices.ContainsFunc(text, func(one kubeapi.Block) bool { return one.Cert != nil && !isRoot(one) })
	if isChain {
		text = h.Blocks
	}
	return !slices.ContainsFunc(text, c.isTarget)
}

// stopsVerifyingAt returns the stage from which the other CA alone verifies nothing. For the API server
// that is the drop, because until then it also presents the target as signed by the other CA.
func (c changedCA) stopsVerifyingAt(b kubeapi.Block) string {
	if c.name == pki.ClusterCA && b.ForServer {
		return pki.StageDrop
	}
	return pki.StageSign
}

// needsOfExtension returns the certificates of the CA that have no later one beside them.
func (c changedCA) needsOfExtension(h kubeapi.Holder) (needs []need) {
	end, err := time.Parse(time.RFC3339, c.extension.Until)
	if chosen := pki.FirstCert(c.extension.Public); err != nil && chosen != nil { // This run only distributes it.
		end = chosen.NotAfter
	}
	lasts := func(b kubeapi.Block) bool { return c.isExtended(b) && !b.Cert.NotAfter.Before(end) }
	for _, b := range h.Blocks {
		if c.isExtended(b) && !slices.ContainsFunc(textOf(h, b), lasts) {
			needs = append(needs, need{kind: endsEarlier, block: b, ca: c})
		}
	}
	return needs
}

// isIn reports whether an object has one of this CA's certificates, or one that the target has signed.
func (c changedCA) isIn(h kubeapi.Holder) bool {
	return slices.ContainsFunc(h.Blocks, func(b kubeapi.Block) bool {
		if b.Cert == nil || !c.isRotated() {
			return c.isExtended(b)
		}
		return isSignedByOneOf(b.Cert, pki.Bundle{c.target})
	})
}

// keysOf returns the blocks that have the private key of a certificate.
func keysOf(h kubeapi.Holder, cert *x509.Certificate) []kubeapi.Block {
	return slices.DeleteFunc(slices.Clone(h.Blocks), func(b kubeapi.Block) bool {
		return !bytes.Equal(b.PublicKey, cert.RawSubjectPublicKeyInfo)
	})
}

// obstacleIn says why Certbook cannot meet a need of an object, or returns "". The object's blocks must
// include its keys.
func (n need) obstacleIn(h kubeapi.Holder) string {
	cert := n.block.Cert
	switch {
	case h.Immutable:
		return display.Message("it is immutable")
	case n.kind == endsEarlier:
		return ""
	case n.kind != signedByOther && len(keysOf(h, cert)) > 0:
		return display.Message("it has the private key of the CA")
	case n.kind != signedByOther:
		return ""
	case cert.IsCA:
		return display.Message("that certificate is a CA")
	case !isForClients(cert, n.ca.name):
		return display.Message("that certificate is a server's, whose clients may not know the new CA")
	case len(keysOf(h, cert)) == 0: // Certificates are public, so anybody could put the administrator's into a Secret.
		return display.Message("it does not have the private key of that certificate")
	}
	sharesKey := slices.ContainsFunc(h.Blocks, func(b kubeapi.Block) bool {
		return b.Cert != nil && !b.Cert.Equal(cert) && keyIDOf(b) == keyIDOf(n.block)
	})
	if sharesKey {
		return display.Message("another certificate in it has the same key")
	}
	if _, err := signer.Algorithm(cert.RawSubjectPublicKeyInfo); err != nil {
		return display.Message("the key of that certificate is neither RSA nor ECDSA")
	}
	return ""
}

// isForClients reports whether a certificate is shown to the servers that a rotation has given the new CA.
// Clients of etcd often have the certificate of a member, which may also serve. One of the cluster's CA that
// may serve is rather a webhook's.
func isForClients(cert *x509.Certificate, ca string) bool {
	mayServe := slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	mayBeClient := slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
	return !mayServe || mayBeClient && ca == pki.EtcdCA
}

// editsOfCAs returns the edits that meet the needs about copies of CAs. A later need of a block replaces an
// earlier one.
func editsOfCAs(h kubeapi.Holder, needs []need) (edits []kubeapi.BlockEdit) {
	for _, n := range needs {
		edit := kubeapi.BlockEdit{Block: n.block}
		switch n.kind {
		case signedByOther:
			continue
		case lacksTarget:
			edit.Certs = []*x509.Certificate{n.block.Cert, n.ca.target.Cert}
		case trustsOther:
			if !slices.ContainsFunc(textOf(h, n.block), n.ca.isTarget) {
				edit.Certs = []*x509.Certificate{n.ca.target.Cert}
			}
		case endsEarlier:
			edit.Certs = []*x509.Certificate{n.ca.extended}
		}
		edits = slices.DeleteFunc(edits, func(e kubeapi.BlockEdit) bool { return isSameBlock(e.Block, n.block) })
		edits = append(edits, edit)
	}
	return edits
}

func isSameBlock(a, b kubeapi.Block) bool { return a.Field == b.Field && a.Number == b.Number }
