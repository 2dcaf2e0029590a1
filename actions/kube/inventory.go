package kube

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/input"
	"certbook/actions/kube/kubeconfig"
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

// Inventory looks for every certificate of the layout in files. If files is nil, those of the survey are used.
func Inventory(l Layout, files []File) []Found {
	if files == nil {
		files = l.files
	}
	byPath := map[string]File{}
	for _, f := range files {
		byPath[f.Path] = f
	}
	var found []Found
	for _, c := range l.Certs() {
		found = append(found, l.lookFor(c, byPath))
	}
	return found
}

// lookFor reads one certificate from its file, or says why that fails.
func (l Layout) lookFor(c Cert, files map[string]File) Found {
	file, exists := files[c.Path]
	found := Found{
		Cert:     c,
		Target:   file.Target,
		ModTime:  file.ModTime,
		Pending:  file.Pending,
		External: l.hasExternalCA(c),
		KeyFile:  c.KeyPath,
	}
	if !exists {
		found.Absent, found.Reason = true, noSuchFile
		return found
	}
	if file.Err != "" {
		found.Reason = file.Err
		return found
	}
	var err error
	if found.Chain, err = l.extractChain(c, file.Data, files); err != nil {
		found.Reason = err.Error()
	}
	for _, ref := range l.fileRefs(c, file.Data) {
		if ref.Key() {
			found.KeyFile = ref.Path
		}
	}
	return found
}

// hasExternalCA reports whether the CA of c cannot sign on this host.
func (l Layout) hasExternalCA(c Cert) bool {
	if c.CA == "etcd-ca" && l.Etcd.External {
		return true
	}
	return c.CA != "" && slices.Contains(l.ExternalCAs, c.CA)
}

// extractChain returns the chain of c. data is the content of c's file, which is PEM or a kubeconfig.
func (l Layout) extractChain(c Cert, data []byte, files map[string]File) ([]*x509.Certificate, error) {
	if c.Kind != KindKubeconfig && !c.IsCopy() {
		return l.chains.ParseChain(data)
	}
	config, err := l.configs.Parse(data)
	if err != nil {
		return nil, err
	}
	cluster, user, err := config.Current()
	switch {
	case err != nil:
		return nil, err
	case !c.IsCopy():
		return l.chainOfUser(user, c.Path, files)
	case len(cluster.CAData) == 0:
		return nil, errors.New("certificate-authority-data is missing, or is not base64")
	}
	return l.chains.ParseChain(cluster.CAData)
}

// chainOfUser returns the client certificate that a user of the kubeconfig at configPath embeds, or else refers to.
func (l Layout) chainOfUser(user kubeconfig.User, configPath string, files map[string]File) ([]*x509.Certificate, error) {
	if len(user.CertData) > 0 {
		return l.chains.ParseChain(user.CertData)
	}
	if user.CertFile == "" {
		return nil, fmt.Errorf("user %q has no certificate", input.Clip(user.Name))
	}
	file, exists := files[kubeconfig.Absolute(user.CertFile, configPath)]
	if !exists {
		return nil, fmt.Errorf("the certificate file of user %q, %q, is missing", input.Clip(user.Name), input.Clip(user.CertFile))
	}
	chain, err := l.chains.ParseChain(file.Data)
	if err != nil {
		return nil, fmt.Errorf("the certificate file of user %q, %q, is invalid: %v", input.Clip(user.Name), input.Clip(user.CertFile), err)
	}
	return chain, nil
}

// Authorities returns one fingerprint for all CA certificates, or "" if there are none. All masters of a cluster have
// the same fingerprint.
func Authorities(found []Found) string {
	sum := sha256.New()
	hasCA := false
	for _, f := range found {
		if f.isOriginalCA() && f.Leaf() != nil {
			fmt.Fprintf(sum, "%s %s\n", f.Name, certificate.Fingerprint(f.Leaf()))
			hasCA = true
		}
	}
	if !hasCA {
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

// fileRefs returns the files that the kubeconfig of c refers to. data is its content. Other kinds of files refer to none.
func (l Layout) fileRefs(c Cert, data []byte) []kubeconfig.FileRef {
	if c.Kind != KindKubeconfig {
		return nil
	}
	config, err := l.configs.Parse(data)
	if err != nil {
		return nil
	}
	return config.FileRefs(c.Path)
}
