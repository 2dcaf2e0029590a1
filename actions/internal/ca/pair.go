package ca

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"path"
	"slices"
	"time"

	"certbook/actions/internal/trust"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/node"
	"certbook/engine"
)

const (
	clusterCA    = "ca"
	etcdCA       = "etcd-ca"
	frontProxyCA = "front-proxy-ca"
	sa           = "sa" // sa.pub and sa.key
)

var names = []string{clusterCA, etcdCA, frontProxyCA, sa}

// pair is the public file and the private key of a CA, or of the service accounts, on one host.
type pair struct {
	name, file, keyFile string

	public   string       // see publicOf
	bundle   trust.Bundle // all of the public file
	key      []byte       // public part of the private key; nil if that cannot be read
	needsKey bool         // the file exists, or a component names it
	leaves   []kube.Found // the readable certificates that it should have signed
}

// surveyPairs returns the layout of a host, and its pairs.
func surveyPairs(ctx context.Context, p engine.Probe) (kube.Layout, map[string]pair, error) {
	layout, err := node.Survey(ctx, p)
	if err != nil {
		return layout, nil, err
	}
	pairs, err := readPairs(ctx, p, layout)
	return layout, pairs, err
}

// readPairs returns the pairs that a host should have, by name.
func readPairs(ctx context.Context, p engine.Probe, layout kube.Layout) (map[string]pair, error) {
	found := kube.Inventory(layout, nil)
	used := func(file string) bool { return layout.Exists(file) || slices.Contains(filesRead(layout), file) }
	var list []pair
	var keyFiles []string
	for _, name := range names {
		f := kube.Find(found, name)
		if key := path.Join(layout.CertificatesDir, "sa.key"); name == sa && used(key) {
			f.Path, f.KeyPath = path.Join(layout.CertificatesDir, "sa.pub"), key
		}
		if f.Path == "" {
			continue
		}
		if layout.Exists(f.KeyPath) {
			keyFiles = append(keyFiles, f.KeyPath)
		}
		file, _ := layout.File(f.Path)
		list = append(list, pair{name: name, file: f.Path, keyFile: f.KeyPath, public: publicOf(name, file.Data), bundle: trust.ParseBundle(file.Data), needsKey: used(f.KeyPath),
			leaves: slices.DeleteFunc(slices.Clone(found), func(f kube.Found) bool { return f.CA != name || f.Leaf() == nil })})
	}
	keys, err := p.PublicKeys(ctx, keyFiles...)
	pairs := map[string]pair{}
	for _, pair := range list {
		pair.key = keys[pair.keyFile]
		pairs[pair.name] = pair
	}
	return pairs, err
}

// filesRead returns the certificates, keys and kubeconfigs that the components of a host name.
func filesRead(layout kube.Layout) (files []string) {
	for _, m := range layout.Pods.Manifests {
		for _, r := range layout.Reads(m) {
			files = append(files, r.Path)
		}
	}
	return files
}

// publicOf returns what must be the same on all hosts in a public file, as PEM: the first certificate
// of a CA, or all keys of sa.pub. It is "" if the file is damaged.
func publicOf(name string, data []byte) (text string) {
	if name != sa {
		return encode(parse(string(data)))
	}
	for _, key := range keysIn(string(data)) {
		text += encodeKey(key)
	}
	return text
}

// keysIn returns the public keys in a PEM text, in all forms that kube-apiserver accepts.
func keysIn(text string) (keys [][]byte) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			keys = append(keys, c.RawSubjectPublicKeyInfo)
		} else if _, err := x509.ParsePKIXPublicKey(block.Bytes); err == nil {
			keys = append(keys, block.Bytes)
		}
	}
	return keys
}

// fits reports whether a PEM text has the key with an ID.
func fits(text, id string) bool {
	return slices.ContainsFunc(keysIn(text), func(key []byte) bool { return trust.KeyID(key) == id })
}

// parse returns the first certificate of a PEM text, or nil.
func parse(text string) *x509.Certificate {
	chain, err := certificate.ParseChain([]byte(text))
	if err != nil {
		return nil
	}
	return chain[0]
}

func encode(c *x509.Certificate) string {
	if c == nil {
		return ""
	}
	return string(certificate.EncodeChain([]*x509.Certificate{c}))
}

func encodeKey(key []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: key}))
}

// sameCA reports whether two certificates verify the same leaves.
func sameCA(a, b *x509.Certificate) bool {
	return a != nil && b != nil && bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo) && bytes.Equal(a.RawSubject, b.RawSubject)
}

// invalidAt reports whether there is a certificate that has expired, or is not valid yet.
func invalidAt(c *x509.Certificate, now time.Time) bool {
	return c != nil && (now.After(c.NotAfter) || now.Before(c.NotBefore))
}

// signedBy reports whether a CA has signed one of the leaves.
func (p pair) signedBy(ca *x509.Certificate) bool {
	return ca != nil && slices.ContainsFunc(p.leaves, func(f kube.Found) bool { return kube.Leads(f.Chain, []*x509.Certificate{ca}) })
}

// witness returns a leaf that the private key has signed, or nil.
func (p pair) witness() *x509.Certificate {
	key, err := x509.ParsePKIXPublicKey(p.key)
	if err != nil {
		return nil
	}
	for _, f := range p.leaves {
		if kube.Leads(f.Chain[:1], []*x509.Certificate{{PublicKey: key, RawSubject: f.Leaf().RawIssuer}}) {
			return f.Leaf()
		}
	}
	return nil
}
