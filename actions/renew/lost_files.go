package renew

import (
	"bytes"
	"slices"

	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
)

// A renewal copies everything from the old file. This file recognizes the files that are no model for their successors,
// although they can be read. They count as lost.

// isOfAnotherMaster reports whether the certificate has the name of another master's node in place of this one's.
func (t *target) isOfAnotherMaster(facts hostFacts) bool {
	hasNameOf := func(master kube.Layout) bool { return slices.Contains(t.Leaf().DNSNames, master.Node.Name) }
	return t.Fault == kube.OtherAddress && !hasNameOf(facts.layout) && slices.ContainsFunc(facts.otherMasters(), hasNameOf)
}

// isMisplaced reports whether a certificate that does not work was never meant for its file, as when somebody has copied
// another file over it. found has all certificates of the host.
func isMisplaced(f kube.Found, found []kube.Found, layout kube.Layout) bool {
	if f.Fault == "" || f.Kind != kube.KindPKI || f.External {
		return false
	}
	leaf := f.Leaf()
	hasSubjectOfAnother := slices.ContainsFunc(kube.AllIssued(), func(other kube.Issued) bool {
		usual, _ := layout.Usual(other.Name, kube.Version{}, nil)
		// etcd's certificates have the node's name as their subject. That proves nothing, since other tools give it to all.
		isNamedAfterNode := other.Reader == kube.Etcd
		return other.Name != f.Name && !isNamedAfterNode && usual.Subject.CommonName == leaf.Subject.CommonName
	})
	hasCAOfAnother := f.Fault == kube.OtherSigner && slices.ContainsFunc(kube.AllIssued(), func(other kube.Issued) bool {
		return other.CA != f.CA && kube.Leads(f.Chain, kube.ChainOf(found, other.CA))
	})
	isRoot := leaf.IsCA && bytes.Equal(leaf.RawIssuer, leaf.RawSubject) // 'openssl req -x509' also makes such a certificate.
	isServerWithoutNames := len(layout.Lacks(f)) > 0 && len(certificate.SANs(leaf)) == 0
	return hasSubjectOfAnother || hasCAOfAnother || isRoot || isServerWithoutNames
}
