package external

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"certbook/actions/controller"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
)

// answers are the files that lie beside the requests of a host. A certificate belongs to the
// request that has its key, whatever its file is called.
type answers struct {
	files     []answer
	requested map[string]bool // the keys of all requests there
}

// answer is a file from a CA.
type answer struct {
	path  string
	certs []*x509.Certificate
	err   error // why there are none
}

func readAnswers(dir string) (answers, error) {
	all := answers{requested: map[string]bool{}}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return all, fmt.Errorf("on the controller: %w", err)
	}
	for _, e := range entries {
		a, ext := answer{path: filepath.Join(dir, e.Name())}, filepath.Ext(e.Name())
		if info, err := os.Stat(a.path); err != nil || !info.Mode().IsRegular() || strings.HasPrefix(e.Name(), ".") || ext == identitySuffix {
			continue
		}
		data, err := controller.Exchange(dir).Read(e.Name(), "")
		if ext == ".csr" {
			if request, err := kube.ParseRequest(data); err == nil {
				all.requested[string(request.RawSubjectPublicKeyInfo)] = true
			}
			continue
		}
		if a.err = err; err == nil {
			a.certs, a.err = certificatesIn(data)
		}
		all.files = append(all.files, a)
	}
	return all, nil
}

// to returns the certificates for the request with this name and key, each followed by its issuers
// from the same file. That of NAME.crt comes first. If there is none, it is an error that NAME.crt
// cannot be read.
func (all answers) to(name string, key []byte) ([]answer, error) {
	var list []answer
	var unreadable error
	for _, a := range all.files {
		at := len(list)
		if filepath.Base(a.path) == name+".crt" {
			if at = 0; a.err != nil {
				unreadable = fmt.Errorf("%s: %w", a.path, a.err)
			}
		}
		for _, c := range a.certs {
			if bytes.Equal(c.RawSubjectPublicKeyInfo, key) {
				list = slices.Insert(list, at, answer{path: a.path, certs: chainOf(c, a.certs)})
			}
		}
	}
	if len(list) == 0 {
		return nil, unreadable
	}
	return list, nil
}

// chainOf returns a certificate, its issuer among others, the issuer of that, and so on.
func chainOf(c *x509.Certificate, others []*x509.Certificate) []*x509.Certificate {
	var chain []*x509.Certificate
	for ; c != nil && !slices.ContainsFunc(chain, c.Equal); c = certificate.SignedBy(c, others) {
		chain = append(chain, c)
	}
	return chain
}

// unused says of each file that fits no request why it does not. It leaves out files with the
// present certificate of one of old, which remain from the last renewal.
func (all answers) unused(old []kube.Found) []string {
	known := func(c *x509.Certificate) bool {
		return all.requested[string(c.RawSubjectPublicKeyInfo)] || slices.ContainsFunc(old, func(f kube.Found) bool { return c.Equal(f.Leaf()) })
	}
	var list []string
	for _, a := range all.files {
		switch leaf := slices.IndexFunc(a.certs, func(c *x509.Certificate) bool { return !c.IsCA }); {
		case a.err != nil:
			list = append(list, fmt.Sprintf("%s: %v", a.path, a.err))
		case slices.ContainsFunc(a.certs, known):
		case leaf < 0:
			list = append(list, a.path+": fits no request: it contains only certificates of CAs")
		default:
			list = append(list, fmt.Sprintf("%s: fits no request: its certificate for %q has another key, perhaps that of another host or an earlier request", a.path, certificate.Subject(a.certs[leaf])))
		}
	}
	return list
}
