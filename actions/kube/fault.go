package kube

import (
	"bytes"
	"crypto/x509"
	"errors"
	"slices"
	"strings"

	"certbook/actions/internal/model/handshake"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/input"
	"certbook/schema/display"
)

// Fault is why a certificate that can be read does not work, whatever its dates are.
type Fault string

// The faults of a certificate. If several apply, only one is reported.
const (
	OtherSigner  Fault = "other-signer"  // its peer does not trust its signer
	OtherAddress Fault = "other-address" // it lacks a name by which clients connect; see Layout.Lacks
	OtherKey     Fault = "other-key"     // its private key is missing, unreadable, or that of another one
	OtherCA      Fault = "other-ca"      // its kubeconfig has a damaged, foreign or outdated copy of the CA

	NotAccepted   Fault = "not-accepted"    // its peer refuses its usages, key, signature algorithm or extensions
	OtherSubject  Fault = "other-subject"   // its common name or its groups are not those that its role needs
	ForbiddenByCA Fault = "forbidden-by-ca" // a constraint of its CA rules it out, so a new certificate would not help
)

// Examine sets Fault and Reason for each certificate of a host that does not work. public maps the path of each
// private key to its public key. If it is nil, certificates are not compared with their keys.
//
// If a CA is damaged, the certificates that it should have signed are not compared with it, since they may be right.
func Examine(l Layout, found []Found, public map[string][]byte) []Found {
	found = slices.Clone(found)
	// The order matters: a certificate is compared with its CA, and a kubeconfig with the API server's certificate.
	for _, kinds := range [][]Kind{{KindCA}, {KindPKI, KindPEM}, {KindKubeconfig}} {
		for i, f := range found {
			if slices.Contains(kinds, f.Kind) && f.Leaf() != nil && !f.Unused && !f.IsCopy() {
				found[i].Fault, found[i].Reason = l.fault(f, found, public)
			}
		}
	}
	for i, f := range found { // kubelet.conf usually has a CA, but no certificate of its own
		if f.IsCopy() && f.Leaf() != nil {
			if found[i].Reason = l.copyProblem(f, found); found[i].Reason != "" {
				found[i].Fault = OtherCA
			}
		}
	}
	return found
}

// IsCopy reports whether it is the copy of a CA in a kubeconfig.
func (c Cert) IsCopy() bool { return c.Kind == KindCA && strings.HasSuffix(c.Name, "/ca") }

// Sound reports whether the certificate can be read and has no Fault.
func (f Found) Sound() bool { return f.Leaf() != nil && f.Fault == "" }

func (l Layout) fault(f Found, found []Found, public map[string][]byte) (Fault, string) {
	if f.CA != "" {
		if fault, reason := l.refusal(f, Find(found, f.CA)); fault != "" {
			return fault, reason
		}
	}
	if names := l.Lacks(f); len(names) > 0 {
		return OtherAddress, display.Message("%s is not valid for %s, which clients use to connect", f.Path, input.Clip(strings.Join(names, ", ")))
	}
	if problem := l.keyProblem(f, public); problem != "" {
		return OtherKey, problem
	}
	if copied := Find(found, f.Name+"/ca"); !copied.Absent {
		if problem := l.copyProblem(copied, found); problem != "" {
			return OtherCA, problem
		}
	}
	if problem := l.subjectProblem(f); problem != "" {
		return OtherSubject, problem
	}
	return "", ""
}

// accepted reports whether a certificate is signed by its CA, or by another one that its verifier
// trusts.
func (l Layout) accepted(f, ca Found) bool {
	if Leads(f.Chain, ca.Chain) {
		return true
	}
	file := l.trustFile(f.Cert)
	if file == "" {
		// The verifier runs on another host, so its list of trusted CAs is unknown. A certificate whose issuer
		// has another name may come from a CA on that list. One whose issuer has the name of this CA, without
		// being signed by it, comes from a CA that has been replaced, and counts as refused.
		return !bytes.Equal(f.Leaf().RawIssuer, ca.Leaf().RawSubject)
	}
	trusted, _ := l.Chain(file)
	return Leads(f.Chain, trusted)
}

// Leads reports whether a chain, the leaf first, leads to one of the CAs, whatever their dates are.
// If this program does not know the type of a CA's key, it cannot verify the signature. The issuer's name
// is enough then, because a server that was built with another version of Go may know that type.
func Leads(chain, cas []*x509.Certificate) bool {
	if len(chain) == 0 {
		return false
	}
	c, rest := chain[0], slices.Clone(chain[1:min(len(chain), maxLinks)])
	signed := func(ca *x509.Certificate) bool {
		if !bytes.Equal(c.RawIssuer, ca.RawSubject) {
			return false
		}
		err := ca.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) // unlike CheckSignatureFrom, it knows SHA-1
		return err == nil || ca.PublicKey == nil && errors.Is(err, x509.ErrUnsupportedAlgorithm)
	}
	for !slices.ContainsFunc(cas, signed) {
		i := slices.IndexFunc(rest, func(ca *x509.Certificate) bool { return ca.IsCA && signed(ca) })
		if i < 0 {
			return false
		}
		c = rest[i]
		rest = slices.Delete(rest, i, i+1)
	}
	return true
}

// maxLinks is how many certificates of a chain are followed.
const maxLinks = 8

// keyProblem says what is wrong with the private key of a certificate, or returns "".
func (l Layout) keyProblem(f Found, public map[string][]byte) string {
	switch key := public[f.KeyFile]; {
	case f.KeyFile == "", f.Kind == KindCA && !l.Exists(f.KeyFile): // an external CA
		return ""
	case !l.Exists(f.KeyFile):
		return display.Message("the private key %s is missing", f.KeyFile)
	case public == nil, certificate.HasKeyOf(key, f.Leaf()):
		return ""
	case key == nil:
		return display.Message("%s has no readable private key", f.KeyFile)
	case f.Kind == KindCA:
		return display.Message("%s does not match its private key %s: no certificate can be signed with them", f.Path, f.KeyFile)
	}
	return display.Message("%s does not match its private key %s: what uses them will not start again", f.Path, f.KeyFile)
}

// copyProblem says what is wrong with the copy of the CA in a kubeconfig, or returns "".
func (l Layout) copyProblem(f Found, found []Found) string {
	ca := Find(found, "ca")
	switch {
	case f.Leaf() == nil:
		return display.Message("the CA in %s cannot be read", f.Path)
	case !ca.Sound(), slices.ContainsFunc(f.Chain, ca.Leaf().Equal):
		return ""
	}
	for _, c := range f.Chain {
		if bytes.Equal(c.RawSubjectPublicKeyInfo, ca.Leaf().RawSubjectPublicKeyInfo) && bytes.Equal(c.RawSubject, ca.Leaf().RawSubject) {
			if c.NotAfter.Before(ca.Leaf().NotAfter) {
				return display.Message("the CA in %s ends before the one in %s", f.Path, ca.Path)
			}
			api, client := Find(found, "apiserver").Chain, handshake.Server()
			if client.Verify(api, f.Chain) != nil && client.Verify(api, ca.Chain) == nil {
				return display.Message("the CA in %s is not the one in %s", f.Path, ca.Path)
			}
			return ""
		}
	}
	served := l.alsoServed()
	if api := Find(found, "apiserver"); api.Leaf() == nil { // as on a worker: any CA of the file may have signed it
		for i := range ca.Chain {
			served = append(served, ca.Chain[i:])
		}
	} else if api.Fault != OtherSigner {
		served = append(served, api.Chain)
	}
	if slices.ContainsFunc(served, func(chain []*x509.Certificate) bool { return Leads(chain, f.Chain) }) {
		return ""
	}
	return display.Message("the CA in %s is not the one in %s", f.Path, ca.Path)
}
