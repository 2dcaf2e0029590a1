package ca

import (
	"context"
	"crypto/x509"
	"path"
	"slices"

	"certbook/actions/internal/pki"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// Pair is the public file and the private key of a CA, or of the service accounts, on one host.
type Pair struct {
	Name, File, KeyFile string

	Public   string       // see SharedPart
	Bundle   pki.Bundle   // all of the public file
	Key      []byte       // public part of the private key; nil if that cannot be read
	NeedsKey bool         // the file exists, or a component names it
	leaves   []kube.Found // the readable certificates that it should have signed
}

// Survey returns the layout of a host, and its pairs.
func Survey(ctx context.Context, p engine.Probe) (kube.Layout, map[string]Pair, error) {
	layout, err := node.Survey(ctx, p)
	if err != nil {
		return layout, nil, err
	}
	pairs, err := readPairs(ctx, p, layout)
	return layout, pairs, err
}

// readPairs returns the pairs that a host should have, by name.
func readPairs(ctx context.Context, p engine.Probe, layout kube.Layout) (map[string]Pair, error) {
	found := kube.Inventory(layout, nil)
	used := func(file string) bool { return layout.Exists(file) || slices.Contains(filesRead(layout), file) }
	var list []Pair
	var keyFiles []string
	for _, name := range pki.Names {
		f := kube.Find(found, name)
		if key := path.Join(layout.CertificatesDir, "sa.key"); name == pki.SA && used(key) {
			f.Path, f.KeyPath = path.Join(layout.CertificatesDir, "sa.pub"), key
		}
		if f.Path == "" {
			continue
		}
		if layout.Exists(f.KeyPath) {
			keyFiles = append(keyFiles, f.KeyPath)
		}
		file, _ := layout.File(f.Path)
		list = append(list, Pair{Name: name, File: f.Path, KeyFile: f.KeyPath, Public: pki.SharedPart(name, file.Data), Bundle: pki.ParseBundle(file.Data), NeedsKey: used(f.KeyPath),
			leaves: slices.DeleteFunc(slices.Clone(found), func(f kube.Found) bool { return f.CA != name || f.Leaf() == nil })})
	}
	keys, err := p.PublicKeys(ctx, keyFiles...)
	pairs := map[string]Pair{}
	for _, own := range list {
		own.Key = keys[own.KeyFile]
		pairs[own.Name] = own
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

// signedBy reports whether a CA has signed one of the leaves.
func (p Pair) signedBy(ca *x509.Certificate) bool {
	return ca != nil && slices.ContainsFunc(p.leaves, func(f kube.Found) bool { return kube.Leads(f.Chain, []*x509.Certificate{ca}) })
}

// witness returns a leaf that the private key has signed, or nil.
func (p Pair) witness() *x509.Certificate {
	key, err := x509.ParsePKIXPublicKey(p.Key)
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
