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

	"certbook/actions/internal/sans"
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

// applyNames gives the designed successor the changed names, and warns if that shortens a long validity.
func (t *target) applyNames(now time.Time) (warnings []string) {
	if t.names.Empty() {
		return nil
	}
	t.want = t.names.Apply(t.want)
	if _, end := t.Validity(); t.validity == 0 && end.Sub(now) > year+day {
		return []string{display.Message("%s is valid until %s, but its successor only as long as kubeadm's configuration says; set validity to keep more", t.Path, end.UTC().Format(time.DateOnly))}
	}
	return nil
}

// damageOf says in a few words what is wrong with a certificate besides its dates, or "".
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
	}[f.Fault]
}

// kubeadmUsage are the key usages of every certificate that kubeadm issues.
const kubeadmUsage = x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment

// design decides what the successor must look like, and warns of what will differ.
func (t *target) design(ctx context.Context, p engine.Probe, b basis, found []kube.Found) (warnings []string) {
	if t.algorithm = kube.UsualAlgorithm(b.version, found); t.signed {
		t.algorithm = kube.CommonAlgorithm(found)
	}
	old := t.Leaf()
	if old == nil {
		return t.reconstruct(ctx, p, b, kube.ChainOf(found, t.CA))
	}
	usual, _ := b.layout.Usual(t.Name, b.version, nil)
	want := *old
	want.Subject = pkix.Name{CommonName: old.Subject.CommonName, Organization: old.Subject.Organization}
	want.URIs, want.EmailAddresses, want.UnknownExtKeyUsage = nil, nil, nil
	want.KeyUsage &= kubeadmUsage
	lost := slices.DeleteFunc(traits(old), func(s string) bool { return slices.Contains(traits(&want), s) })
	if len(lost) > 0 {
		warnings = append(warnings, display.Message("%s was not created by kubeadm, which does not keep %q; Kubernetes does not use that", t.Path, lost[:min(len(lost), node.MaxNamed)]))
	}
	if has := certificate.KeyAlgorithm(old); has != t.algorithm && t.Kind == kube.KindPKI {
		warnings = append(warnings, fmt.Sprintf("%s has a key of type %s, and gets one of the cluster's type, %s", t.Path, has, t.algorithm))
	}
	if want.Subject.CommonName == "" {
		want.Subject.CommonName = usual.Subject.CommonName
	}
	if len(want.ExtKeyUsage) == 0 {
		want.ExtKeyUsage = usual.ExtKeyUsage
	}
	if t.damage != "" {
		b.layout.AddAddresses(t.Name, &want)
	}
	t.want = &want
	return warnings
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
// last one that a run has replaced. Either may be missing.
func (t *target) predecessors(ctx context.Context, p engine.Probe, layout kube.Layout) (list []*x509.Certificate) {
	kept, _ := p.ReadFiles(ctx, path.Join(engine.Workspace{Run: "*", Step: "*"}.Replaced(), t.Path)) // sorted by the time of the run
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

// judge compares the successor with what was wanted. See kube.Judge.
func (t *target) judge(after *x509.Certificate, ca []*x509.Certificate, key []byte, now time.Time) []kube.Finding {
	findings := kube.Judge(t.want, after, ca, key, now)
	for i, f := range findings {
		if f.Kind == kube.AlgorithmChanged && f.After == t.algorithm || f.Kind == kube.NotLater && (t.early || t.signed || t.damage != "") {
			findings[i].Severity = kube.Warning
		}
	}
	return slices.DeleteFunc(findings, func(f kube.Finding) bool {
		return t.validity != 0 && (f.Kind == kube.ValidityChanged || f.Kind == kube.NotLater)
	})
}
