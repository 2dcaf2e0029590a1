package renew

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/issue"
	"certbook/actions/internal/kubeapi"
	"certbook/actions/internal/signer"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/pki"
	"certbook/actions/node"
	"certbook/actions/sans"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// target is a certificate to renew, and what its successor must look like.
type target struct {
	kube.Found
	damage string // what is wrong with the certificate besides its dates, or ""
	notDue bool   // The certificate is not due, so its successor may expire sooner.

	// The user asks for these.
	requestedChange string        // what must be different in the successor, for the plan; "" if nothing
	sansChange      sans.Change   // the names to add and to remove
	validity        time.Duration // 0 if the user has named none

	certbookSigns bool // Certbook signs the successor, and not kubeadm.

	// keepsDates says that the certificate is replaced for another reason than its age. kubeadm cannot keep dates, so
	// Certbook signs the successor, which then also keeps everything else.
	keepsDates bool

	warnings []string // They say how the successor may differ from what its owner expects.

	// The method design sets these.
	want      *x509.Certificate // subject, names and usages of the successor; the rest is the old certificate's
	algorithm string            // the type of the successor's key
	cluster   cluster           // the server and the CAs of a kubeconfig

	intermediates []*x509.Certificate // They followed a lost certificate in its file.
	namesAdvice   advice.Advice       // It lists the names that were guessed, and adds one.
	formerIssuer  string              // It is "" unless the successor gets another issuer.
}

// changeSANs notes a change of the subject alternative names. It returns why the change cannot be made, or "".
func (t *target) changeSANs(layout kube.Layout, change sans.Change) (problem string) {
	t.sansChange = change
	remaining := change.Left(t.Leaf())
	if !remaining.Empty() {
		t.requestedChange = remaining.String()
	}
	err := change.Refuse(layout, t.Leaf())
	if t.External && !remaining.Empty() {
		err = sans.External(t.Found)
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

// damageOf says in a few words what a new certificate would fix besides the dates, or returns "".
func damageOf(f kube.Found) string {
	switch {
	case f.Absent:
		return string(kube.Missing)
	case f.Leaf() == nil:
		return string(kube.Unreadable)
	case f.Fault == kube.OtherAddress && f.Kind != kube.KindPKI:
		return display.Message("names the API server of another master")
	}
	return map[kube.Fault]string{
		kube.OtherSigner:  display.Message("not signed by its CA"),
		kube.OtherAddress: display.Message("lacks an address of this host"),
		kube.OtherKey:     display.Message("does not match its private key"),
		kube.OtherCA:      display.Message("has a wrong copy of the CA"),
		kube.NotAccepted:  display.Message("is refused by its peer"),
		kube.OtherSubject: display.Message("has the wrong subject"),
	}[f.Fault]
}

// design decides what the successor must look like, and warns of what will or may differ.
func (t *target) design(ctx context.Context, facts hostFacts, found []kube.Found) (warnings []string) {
	ca := kube.ChainOf(found, t.CA)
	t.algorithm = kube.UsualAlgorithm(facts.version, found)
	if t.certbookSigns {
		t.algorithm = kube.CommonAlgorithm(found)
	}
	switch {
	case pki.IsClientOfExternalEtcd(facts.layout, t.Found):
		warnings = t.designLostClient(facts)
	case t.Leaf() == nil || t.isOfAnotherMaster(facts):
		warnings = t.reconstruct(ctx, facts, found)
	default:
		warnings = append(t.inherit(t.withOwnFault(ctx, facts), facts), t.noteChangeOfIssuer(ca, t.Leaf())...)
	}
	if t.Kind == kube.KindKubeconfig {
		chosen := facts.findCluster(ctx, t.Path, ca)
		t.cluster, warnings = chosen.cluster, append(warnings, chosen.warnings...)
	}
	if !t.sansChange.Empty() {
		t.want = t.sansChange.Apply(t.want)
	}
	return warnings
}

// withOwnFault returns the old certificate with the fault that its successor must not inherit. A certificate only
// carries its first fault, which may hide a wrong subject. So it is examined again without its CA and its key.
func (t *target) withOwnFault(ctx context.Context, facts hostFacts) kube.Found {
	old := t.Found
	if old.Fault == "" || old.Fault == kube.OtherSubject {
		return old
	}
	alone := old
	alone.CA, alone.KeyFile = "", ""
	examined := kube.Examine(facts.layout, []kube.Found{alone}, nil)
	old.Fault = kubeapi.ConfirmRights(ctx, facts.probe, facts.layout, examined)[0].Fault
	return old
}

// inherit designs a successor like an old certificate, and corrects what is wrong with that.
func (t *target) inherit(old kube.Found, facts hostFacts) (warnings []string) {
	want := *old.Leaf()
	keyIsAccepted := facts.layout.Correct(old, &want, facts.version)
	if t.keepsDates {
		want.KeyUsage &^= x509.KeyUsageCertSign
		if own, err := signer.Algorithm(want.RawSubjectPublicKeyInfo); err == nil && keyIsAccepted {
			t.algorithm = own
		}
	} else if lost := reduceForKubeadm(&want); len(lost) > 0 {
		warnings = append(warnings, display.Message("%s was not created by kubeadm, which does not keep %q; Kubernetes does not use that",
			t.Path, lost[:min(len(lost), node.MaxNamed)]))
	}
	if oldAlgorithm := certificate.KeyAlgorithm(old.Leaf()); oldAlgorithm != t.algorithm && t.Kind == kube.KindPKI {
		warnings = append(warnings, fmt.Sprintf("%s has a key of type %s, and gets one of the cluster's type, %s", t.Path, oldAlgorithm, t.algorithm))
	}
	if t.damage != "" {
		facts.layout.AddAddresses(t.Name, &want)
	}
	t.want = &want
	return warnings
}

// reduceForKubeadm removes from a certificate what kubeadm does not keep, and returns that.
func reduceForKubeadm(c *x509.Certificate) (lost []string) {
	before := traits(c)
	c.Subject = pkix.Name{CommonName: c.Subject.CommonName, Organization: c.Subject.Organization}
	c.URIs, c.EmailAddresses, c.UnknownExtKeyUsage = nil, nil, nil
	c.CRLDistributionPoints, c.OCSPServer, c.IssuingCertificateURL = nil, nil, nil
	c.KeyUsage &= issue.KubeadmUsage
	return slices.DeleteFunc(before, func(trait string) bool { return slices.Contains(traits(c), trait) })
}

// traits lists the parts of a certificate's subject, its names, its usages and the addresses of its issuer.
func traits(c *x509.Certificate) []string {
	return slices.Concat(strings.Split(certificate.Subject(c), ","), certificate.SANs(c), certificate.KeyUsages(c), certificate.EKUs(c),
		c.CRLDistributionPoints, c.OCSPServer, c.IssuingCertificateURL)
}

// expected returns what the successor is judged by.
func (t *target) expected() issue.Request {
	r := issue.Request{Found: t.Found, Want: t.want, Previous: t.Leaf(), Algorithm: t.algorithm}
	isDamaged := t.damage != ""
	r.OldFileIsNoModel = isDamaged || !t.sansChange.Empty()
	switch {
	case t.keepsDates || t.validity != 0:
		r.End = issue.EndsAsAsked
	case t.notDue || t.certbookSigns || isDamaged:
		r.End = issue.MayEndSooner
	}
	return r
}

// request returns the request for the successor, without its issuer. ca has the certificates in the file of its CA.
func (t *target) request(layout kube.Layout, ca []*x509.Certificate) issue.Request {
	r := t.expected()
	r.CAs, r.OldIntermediates = ca, t.intermediates
	if t.Kind == kube.KindKubeconfig {
		r.Kubeconfig = t.kubeconfig(layout)
	}
	return r
}
