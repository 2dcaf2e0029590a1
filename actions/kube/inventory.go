package kube

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/input"
	"certbook/actions/kube/kubeconfig"
)

// State is the state of a certificate at some time.
type State string

// States of a certificate.
const (
	OK          State = "ok"
	Due         State = "due" // it expires within the threshold
	Expired     State = "expired"
	NotYetValid State = "not-yet-valid"
	Missing     State = "missing"
	Unreadable  State = "unreadable"
	Broken      State = "broken" // it has a Fault; Found.State only looks at dates
	Unused      State = "unused" // no process uses it, so its expiry does not matter
)

// noSuchFile is the reason why a file that is missing has no certificate.
const noSuchFile = "no such file"

// Found is a certificate that a host should have, and what was found there.
type Found struct {
	Cert
	Chain    []*x509.Certificate // the leaf first; nil if there is none
	Reason   string              // why Chain is nil, or what the Fault is
	Fault    Fault               // set by Examine
	Absent   bool                // the file does not exist
	Target   string              // the real path if Path is a symbolic link
	ModTime  time.Time           // modification time of the file
	External bool                // the key of its CA is not on this host
	Pending  bool                // in a plan: an earlier step would replace the file
	KeyFile  string              // current path of its private key: KeyPath, or the file that a kubeconfig refers to
}

// Inventory finds every certificate of the layout in files. If files is nil, it uses those
// of the survey.
func Inventory(l Layout, files []File) []Found {
	index := map[string]File{}
	if files == nil {
		files = l.files
	}
	for _, f := range files {
		index[f.Path] = f
	}
	var out []Found
	for _, c := range l.Certs() {
		found := Found{Cert: c, External: l.external(c), KeyFile: c.KeyPath}
		f, ok := index[c.Path]
		switch {
		case !ok:
			found.Absent, found.Reason = true, noSuchFile
		case f.Err != "":
			found.Reason = f.Err
		default:
			chain, err := l.certificates(c, f.Data, index)
			if err != nil {
				found.Reason = err.Error()
			}
			found.Chain = chain
			for _, n := range l.named(c, f.Data) {
				if n.Key() {
					found.KeyFile = n.Path
				}
			}
		}
		found.Target, found.ModTime, found.Pending = f.Target, f.ModTime, f.Pending
		out = append(out, found)
	}
	return out
}

// external reports whether the CA of c cannot sign on this host.
func (l Layout) external(c Cert) bool {
	if c.CA == "etcd-ca" && l.Etcd.External {
		return true
	}
	return c.CA != "" && slices.Contains(l.ExternalCAs, c.CA)
}

// certificates extracts the certificates from data, a file of c's kind, or from the file
// that a kubeconfig refers to.
func (l Layout) certificates(c Cert, data []byte, files map[string]File) ([]*x509.Certificate, error) {
	kubeconfigCA := c.Kind == KindCA && strings.HasSuffix(c.Name, "/ca")
	if c.Kind != KindKubeconfig && !kubeconfigCA {
		return l.chains.ParseChain(data)
	}
	k, err := l.configs.Parse(data)
	if err != nil {
		return nil, err
	}
	cluster, user, err := k.Current()
	switch {
	case err != nil:
		return nil, err
	case kubeconfigCA && len(cluster.CAData) == 0:
		return nil, errors.New("certificate-authority-data is missing, or is not base64")
	case kubeconfigCA:
		return l.chains.ParseChain(cluster.CAData)
	case len(user.CertData) == 0 && user.CertFile != "":
		file, exists := files[kubeconfig.Absolute(user.CertFile, c.Path)]
		if !exists {
			return nil, fmt.Errorf("the certificate file of user %q, %q, is missing", input.Clip(user.Name), input.Clip(user.CertFile))
		}
		chain, err := l.chains.ParseChain(file.Data)
		if err != nil {
			return nil, fmt.Errorf("the certificate file of user %q, %q, is invalid: %v", input.Clip(user.Name), input.Clip(user.CertFile), err)
		}
		return chain, nil
	case len(user.CertData) == 0:
		return nil, fmt.Errorf("user %q has no certificate", input.Clip(user.Name))
	}
	return l.chains.ParseChain(user.CertData)
}

// Authorities returns one fingerprint for all CA certificates, or "" if there are none. It
// is the same on all masters of a cluster.
func Authorities(found []Found) string {
	sum := sha256.New()
	n := 0
	for _, f := range found {
		if leaf := f.Leaf(); leaf != nil && f.Kind == KindCA && !strings.HasSuffix(f.Name, "/ca") {
			fmt.Fprintf(sum, "%s %s\n", f.Name, certificate.Fingerprint(leaf))
			n++
		}
	}
	if n == 0 {
		return ""
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// Leaf returns the certificate itself, or nil if there is none.
func (f Found) Leaf() *x509.Certificate {
	if len(f.Chain) == 0 {
		return nil
	}
	return f.Chain[0]
}

// Validity returns the period in which the whole chain is valid. For a CA, only the first
// certificate counts, which kubeadm signs with.
func (f Found) Validity() (notBefore, notAfter time.Time) {
	for i, c := range f.Chain {
		if i > 0 && f.Kind == KindCA {
			break
		}
		if i == 0 || c.NotBefore.After(notBefore) {
			notBefore = c.NotBefore
		}
		if i == 0 || c.NotAfter.Before(notAfter) {
			notAfter = c.NotAfter
		}
	}
	return notBefore, notAfter
}

// State returns the state of the certificate at now. It is valid up to and including its
// NotAfter, and due if before or less is left. The kubelet rotates its certificates when at
// most 30 percent of their lifetime is left; they are due if that should already have
// happened, which is at a tenth of the lifetime if that is less than before. The same applies
// to certificates of other issuers with a lifetime of at most before, because somebody must
// renew them automatically.
func (f Found) State(now time.Time, before time.Duration) State {
	switch {
	case f.Harmless:
		return OK
	case f.Unused:
		return Unused
	case f.Absent:
		return Missing
	case len(f.Chain) == 0:
		return Unreadable
	}
	notBefore, notAfter := f.Validity()
	if life := notAfter.Sub(notBefore); f.Kind == KindPEM || f.RenewedBy == ByIssuer && life <= before {
		before = min(before, life/10)
	}
	switch {
	case now.After(notAfter):
		return Expired
	case now.Before(notBefore):
		return NotYetValid
	case notAfter.Sub(now) <= before:
		return Due
	}
	return OK
}

// named returns the files that a certificate's kubeconfig refers to.
func (l Layout) named(c Cert, data []byte) []kubeconfig.FileRef {
	if c.Kind != KindKubeconfig {
		return nil
	}
	k, err := l.configs.Parse(data)
	if err != nil {
		return nil
	}
	return k.FileRefs(c.Path)
}
