package workloads

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/hostio/signer"
	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
	"certbook/schema/display"
)

// This file decides what a copy of a CA, or of a certificate that the CA has signed, needs when that CA
// changes. It does no I/O.

// needKind says what is wrong with a certificate in a Secret or ConfigMap. The kinds are in the order in which
// they are met.
type needKind int

const (
	lacksTarget       needKind = iota // It is the CA that is to go, and the one that remains is not beside it.
	signedByOther                     // The CA that is to go has signed it.
	trustsOther                       // It is the CA that is to go.
	namesOtherSubject                 // The key of an extended CA has signed it, but under another encoding of the CA's subject.
	hasOtherSubject                   // It has the key of an extended CA and another subject, so it does not verify what that CA signs.
	endsEarlier                       // It is a CA with the end that it had before an extension.
)

// stageOrder lists the stages of a rotation.
var stageOrder = []string{pki.StageTrust, pki.StageSign, pki.StageDrop}

// comesAfter reports whether a stage is later than another. "" comes before all stages.
func comesAfter(stage, other string) bool {
	return slices.Index(stageOrder, stage) > slices.Index(stageOrder, other)
}

// stageBefore returns the stage before sign or drop.
func stageBefore(stage string) string { return stageOrder[slices.Index(stageOrder, stage)-1] }

// stageOfProgress names the stage that a host has completed. It has none for a host that has not begun.
var stageOfProgress = map[pki.Progress]string{
	pki.TargetTrusted: pki.StageTrust,
	pki.TargetSigns:   pki.StageSign,
	pki.OtherDropped:  pki.StageDrop,
}

// goesBack reports whether a rotation leads from the new key to the old one. It then makes the same three stages.
func goesBack(r pki.Rotation) bool {
	return pki.FirstMember(r.Other).Replaces(pki.FirstMember(r.Target).ID)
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

// isAboutLeaf tells a certificate that the CA has signed from a copy of the CA itself.
func (n need) isAboutLeaf() bool { return n.kind == signedByOther || n.kind == namesOtherSubject }

// isDue reports whether the masters have come so far that the need can be met now.
func (n need) isDue() bool { return !comesAfter(n.due, n.ca.reached) }

// hasBroken reports whether the masters have already made the stage at which the copy stops working.
func (n need) hasBroken() bool { return n.breaksAt != "" && !comesAfter(n.breaksAt, n.ca.reached) }

// breaksBy reports whether a copy does not work at a stage unless the need is met. After the drop, a run that
// catches up on a worker breaks nothing more.
func (n need) breaksBy(stage string) bool {
	isDropped := n.ca.other.ID == ""
	return n.breaksAt != "" && !comesAfter(n.breaksAt, stage) && !isDropped
}

// changedCA is a CA that a run rotates or extends.
type changedCA struct {
	name string
	file string // The masters have it there.

	rotation      pki.Rotation // It has its target, except in a plan that has yet to make that.
	target, other pki.Member
	reached       string // This master has made this stage towards the target. It is "" before the first.

	extension pki.ChosenCA
	extended  *x509.Certificate   // This is nil while the master does not have the extended certificate.
	chosen    *x509.Certificate   // This is the CA before or after the extension, or nil if its certificate is lost.
	siblings  []*x509.Certificate // These are the master's other CAs. Somebody may have given them the same key.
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

// isExtended reports whether a block is a certificate of the extended CA, with whichever end. The key decides,
// because a CA that somebody has made again by hand may have its subject in another encoding.
func (c changedCA) isExtended(b kubeapi.Block) bool {
	if b.Cert == nil || keyIDOf(b) != c.extension.KeyID {
		return false
	}
	isSibling := slices.ContainsFunc(c.siblings, func(sibling *x509.Certificate) bool { return pki.SameCA(sibling, b.Cert) })
	return pki.SameCA(b.Cert, c.chosen) || isRoot(b) && !isSibling
}

// hasSignedUnderOtherSubject reports whether the extended CA has signed a certificate when its subject had another
// encoding. Programs in Go compare these bytes, so the cluster refuses such a certificate.
func (c changedCA) hasSignedUnderOtherSubject(cert *x509.Certificate) bool {
	if c.chosen == nil || bytes.Equal(cert.RawIssuer, c.chosen.RawSubject) {
		return false
	}
	formerCA := *c.chosen
	formerCA.RawSubject = cert.RawIssuer
	hasSameName := cert.Issuer.String() == c.chosen.Subject.String()
	return hasSameName && kube.Leads([]*x509.Certificate{cert}, []*x509.Certificate{&formerCA})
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

// needsFor returns what must change in an object because of some CAs.
func needsFor(cas []changedCA, h kubeapi.Holder, now time.Time) (needs []need) {
	for _, c := range cas {
		needs = append(needs, c.needsOf(h, now)...)
	}
	return needs
}

// needsOf returns what must change in an object because of this CA.
func (c changedCA) needsOf(h kubeapi.Holder, now time.Time) (needs []need) {
	if !c.isRotated() {
		return c.needsOfExtension(h, now)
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

// needsOfExtension returns the certificates of the CA that do not have the extended one beside them, and those that
// the CA has signed but does not verify.
func (c changedCA) needsOfExtension(h kubeapi.Holder, now time.Time) (needs []need) {
	end, err := time.Parse(time.RFC3339, c.extension.Until)
	if err != nil && c.chosen != nil { // This run only distributes it.
		end = c.chosen.NotAfter
	}
	hasPresentSubject := func(b kubeapi.Block) bool { return c.chosen == nil || pki.SameCA(b.Cert, c.chosen) }
	isUpToDate := func(b kubeapi.Block) bool {
		return c.isExtended(b) && hasPresentSubject(b) && !b.Cert.NotAfter.Before(end)
	}
	for _, b := range h.Blocks {
		switch {
		case b.Cert == nil:
		case !c.isExtended(b):
			if !now.After(b.Cert.NotAfter) && c.hasSignedUnderOtherSubject(b.Cert) {
				needs = append(needs, need{kind: namesOtherSubject, block: b, ca: c})
			}
		case slices.ContainsFunc(textOf(h, b), isUpToDate):
		case hasPresentSubject(b):
			needs = append(needs, need{kind: endsEarlier, block: b, ca: c})
		default:
			needs = append(needs, need{kind: hasOtherSubject, block: b, ca: c})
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
	case n.kind == endsEarlier, n.kind == hasOtherSubject:
		return ""
	case n.kind == namesOtherSubject && n.ca.extension.KeyFile == "":
		return display.Message("no host of this run has the key of the CA")
	case !n.isAboutLeaf() && len(keysOf(h, cert)) > 0:
		return display.Message("it has the private key of the CA")
	case !n.isAboutLeaf():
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
		case signedByOther, namesOtherSubject:
			continue
		case lacksTarget:
			edit.Certs = []*x509.Certificate{n.block.Cert, n.ca.target.Cert}
		case trustsOther:
			if !slices.ContainsFunc(textOf(h, n.block), n.ca.isTarget) {
				edit.Certs = []*x509.Certificate{n.ca.target.Cert}
			}
		case endsEarlier, hasOtherSubject:
			edit.Certs = []*x509.Certificate{n.ca.extended}
		}
		edits = slices.DeleteFunc(edits, func(e kubeapi.BlockEdit) bool { return isSameBlock(e.Block, n.block) })
		edits = append(edits, edit)
	}
	return edits
}

func isSameBlock(a, b kubeapi.Block) bool { return a.Field == b.Field && a.Number == b.Number }
