package renew

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/hostio/signer"
	"certbook/actions/internal/steps/sans"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// target is a certificate to renew, and what its successor must look like.
type target struct {
	kube.Found
	damage    string            // what is wrong with it besides its dates, or ""
	early     bool              // it is not due, so its successor may expire sooner
	want      *x509.Certificate // subject, names and usages of the successor; the rest is the old certificate's
	algorithm string            // the cluster's type of key

	asked    string        // what the owner wants to be different, or ""
	names    sans.Change   // of its names
	signed   bool          // by Certbook, not kubeadm
	validity time.Duration // that the owner wants, or 0

	// keepsDates says that it is replaced for another reason than its age. kubeadm cannot keep dates, so
	// Certbook signs its successor, which then also keeps everything else.
	keepsDates bool
}

// rename notes a change of the names, and says why it cannot be made, or "".
func (t *target) rename(layout kube.Layout, change sans.Change) string {
	t.names = change
	left := change.Left(t.Leaf())
	if !left.Empty() {
		t.asked = left.String()
	}
	err := change.Refuse(layout, t.Leaf())
	if t.External && !left.Empty() {
		err = sans.External(t.Found)
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

// damageOf says in a few words what a new certificate would fix besides the dates, or "".
func damageOf(f kube.Found) string {
	switch {
	case f.Absent:
		return string(kube.Missing)
	case f.Leaf() == nil:
		return string(kube.Unreadable)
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

// design decides what the successor must look like, and warns of what will differ.
func (t *target) design(ctx context.Context, p engine.Probe, b basis, found []kube.Found) (warnings []string) {
	if t.algorithm = kube.UsualAlgorithm(b.version, found); t.signed {
		t.algorithm = kube.CommonAlgorithm(found)
	}
	if t.Leaf() == nil {
		warnings = t.reconstruct(ctx, p, b, kube.ChainOf(found, t.CA))
	} else {
		warnings = t.inherit(b)
	}
	if !t.names.Empty() {
		t.want = t.names.Apply(t.want)
	}
	return warnings
}

// inherit designs a certificate like the old one, with what that lacks.
func (t *target) inherit(b basis) (warnings []string) {
	want := *t.Leaf()
	keyIsAccepted := b.layout.Correct(t.Found, &want, b.version)
	if t.keepsDates {
		want.KeyUsage &^= x509.KeyUsageCertSign
		if own, err := signer.Algorithm(want.RawSubjectPublicKeyInfo); err == nil && keyIsAccepted {
			t.algorithm = own
		}
	} else if lost := reduceForKubeadm(&want); len(lost) > 0 {
		warnings = append(warnings, display.Message("%s was not created by kubeadm, which does not keep %q; Kubernetes does not use that", t.Path, lost[:min(len(lost), node.MaxNamed)]))
	}
	if has := certificate.KeyAlgorithm(t.Leaf()); has != t.algorithm && t.Kind == kube.KindPKI {
		warnings = append(warnings, fmt.Sprintf("%s has a key of type %s, and gets one of the cluster's type, %s", t.Path, has, t.algorithm))
	}
	if t.damage != "" {
		b.layout.AddAddresses(t.Name, &want)
	}
	t.want = &want
	return warnings
}

// reduceForKubeadm removes from a certificate what kubeadm does not keep, and returns that.
func reduceForKubeadm(c *x509.Certificate) (lost []string) {
	before := traits(c)
	c.Subject = pkix.Name{CommonName: c.Subject.CommonName, Organization: c.Subject.Organization}
	c.URIs, c.EmailAddresses, c.UnknownExtKeyUsage = nil, nil, nil
	c.KeyUsage &= issue.KubeadmUsage
	return slices.DeleteFunc(before, func(trait string) bool { return slices.Contains(traits(c), trait) })
}

// traits lists the parts of a certificate's subject, its names and its usages.
func traits(c *x509.Certificate) []string {
	return slices.Concat(strings.Split(certificate.Subject(c), ","), certificate.SANs(c), certificate.KeyUsages(c), certificate.EKUs(c))
}

// reconstruct designs a certificate whose file is lost. It gets what kubeadm would give it, and
// the names of every predecessor that can still be found.
func (t *target) reconstruct(ctx context.Context, p engine.Probe, b basis, ca []*x509.Certificate) (warnings []string) {
	var complete bool
	if t.want, complete = b.layout.Usual(t.Name, b.version, nil); complete {
		return nil
	}
	if stored, err := node.QueryCluster(ctx, p, b.layout, kube.ConfigurationPath); err == nil {
		t.want, complete = b.layout.Usual(t.Name, b.version, stored[0])
	}
	for _, old := range t.predecessors(ctx, p, b.layout) {
		if certificate.SignedBy(old, ca) != nil && slices.Contains(old.ExtKeyUsage, x509.ExtKeyUsageServerAuth) { // anybody could listen on the port
			t.want.DNSNames, t.want.IPAddresses = append(t.want.DNSNames, old.DNSNames...), append(t.want.IPAddresses, old.IPAddresses...)
			complete = true
		}
	}
	if complete {
		return nil
	}
	return []string{display.Message("%s gets the names in this host's files, %s; if it had more (certSANs), they are unknown, because neither an earlier certificate nor the cluster's configuration can be read",
		t.Path, strings.Join(certificate.SANs(t.want), ", "))}
}

// servedTimeout is how long a process may take to show its certificate.
const servedTimeout = 5 * time.Second

// predecessors returns the certificate that a process still serves for the target's file, and the
// last one that a run has replaced, or else that somebody has moved aside. Either may be missing.
func (t *target) predecessors(ctx context.Context, p engine.Probe, layout kube.Layout) (list []*x509.Certificate) {
	kept, _ := p.ReadFiles(ctx, path.Join(engine.Workspace{Run: "*", Step: "*"}.Replaced(), t.Path)) // sorted by the time of the run
	if len(kept) == 0 {
		kept, _ = p.ReadFiles(ctx, layout.MovedCopies(t.Path)...)
	}
	for _, f := range kept {
		if chain, err := certificate.ParseChain(f.Data); err == nil {
			list = chain[:1]
		}
	}
	ctx, cancel := context.WithTimeout(ctx, servedTimeout)
	defer cancel()
	for _, m := range layout.Pods.Manifests {
		for _, e := range m.Serves() {
			if e.Path != t.Path {
				continue
			}
			if leaf, err := node.ServedLeaf(ctx, p, e.Address); err == nil {
				return append(list, leaf)
			}
		}
	}
	return list
}

// expected returns what the successor is judged by.
func (t *target) expected() issue.Request {
	r := issue.Request{Found: t.Found, Want: t.want, Previous: t.Leaf(), Algorithm: t.algorithm}
	r.OldFileIsNoModel = t.damage != "" || !t.names.Empty()
	switch {
	case t.keepsDates || t.validity != 0:
		r.End = issue.EndsAsAsked
	case t.early || t.signed || t.damage != "":
		r.End = issue.MayEndSooner
	}
	return r
}

// request returns the request for the successor, without its issuer. ca is the file of its CA.
func (t *target) request(layout kube.Layout, ca []*x509.Certificate) issue.Request {
	r := t.expected()
	r.CAs = ca
	if t.Kind == kube.KindKubeconfig {
		r.Kubeconfig = t.kubeconfig(layout)
	}
	return r
}
