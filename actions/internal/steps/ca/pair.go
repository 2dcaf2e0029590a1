package ca

import (
	"context"
	"crypto/x509"
	"path"
	"slices"

	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// Pair is the public file and the private key of a CA, or of the service accounts, on one host.
type Pair struct {
	Name    string // One of pki.Names.
	File    string // The path of the certificate, or of sa.pub.
	KeyFile string // The path of the private key.

	Public   string     // The pki.SharedPart of the public file.
	Bundle   pki.Bundle // All members of the public file.
	Key      []byte     // The public part of the private key, or nil if that cannot be read.
	NeedsKey bool       // Whether the key's file exists, or a component names it.

	Order pki.KeyOrder // What the host has recorded of the pair's rotations.

	leaves []kube.Found // The readable certificates of the host that this CA should have signed.
}

// Survey returns the layout of a host, and the pairs that it should have, by their names.
func Survey(ctx context.Context, p engine.Probe) (kube.Layout, map[string]Pair, error) {
	layout, err := node.Survey(ctx, p)
	if err != nil {
		return layout, nil, err
	}
	pairs, err := readPairs(ctx, p, layout)
	return layout, pairs, err
}

// readPairs returns the pairs that a host should have, by their names.
func readPairs(ctx context.Context, p engine.Probe, layout kube.Layout) (map[string]Pair, error) {
	list := pairsOf(layout)
	var keyFiles []string
	for _, own := range list {
		if layout.Exists(own.KeyFile) {
			keyFiles = append(keyFiles, own.KeyFile)
		}
	}
	keys, err := p.PublicKeys(ctx, keyFiles...)
	if err != nil {
		return nil, err
	}
	pairs := map[string]Pair{}
	for _, own := range list {
		own.Key = keys[own.KeyFile]
		pairs[own.Name] = own
	}
	return pairs, nil
}

// pairsOf returns the pairs of a layout without their keys, which a survey does not read.
func pairsOf(layout kube.Layout) []Pair {
	found := kube.Inventory(layout, nil)
	named := filesRead(layout)
	isNeeded := func(file string) bool { return layout.Exists(file) || slices.Contains(named, file) }
	var list []Pair
	for _, name := range pki.Names {
		authority := kube.Find(found, name)
		own := Pair{Name: name, File: authority.Path, KeyFile: authority.KeyPath}
		if saKey := path.Join(layout.CertificatesDir, "sa.key"); name == pki.SA && isNeeded(saKey) {
			own.File = path.Join(layout.CertificatesDir, "sa.pub")
			own.KeyFile = saKey
		}
		if own.File == "" {
			continue
		}
		file, _ := layout.File(own.File) // A missing file has no data.
		own.Public = pki.SharedPart(name, file.Data)
		own.Bundle = pki.ParseBundle(file.Data)
		own.NeedsKey = isNeeded(own.KeyFile)
		order, _ := layout.File(pki.OrderFile(name))
		own.Order = pki.ParseKeyOrder(order.Data)
		for _, f := range found {
			if f.CA == name && f.Leaf() != nil {
				own.leaves = append(own.leaves, f)
			}
		}
		if name == pki.EtcdCA {
			own.leaves = append(own.leaves, leavesOfEtcdUnit(layout)...)
		}
		list = append(list, own)
	}
	return list
}

// filesRead returns the certificates, keys and kubeconfigs that the components of a host name.
func filesRead(layout kube.Layout) (files []string) {
	for _, m := range slices.Concat(layout.Pods.Manifests, layout.EtcdUnits()) {
		for _, r := range layout.Reads(m) {
			files = append(files, r.Path)
		}
	}
	return files
}

// SigningID returns the ID of the key that signs. A host without the private key knows it from the public file.
func (p Pair) SigningID() string {
	if p.Key == nil && len(p.Bundle) > 0 {
		return p.Bundle[0].ID
	}
	return pki.KeyID(p.Key)
}

// leafCertificates returns the pair's leaves without their chains.
func (p Pair) leafCertificates() (list []*x509.Certificate) {
	for _, f := range p.leaves {
		list = append(list, f.Leaf())
	}
	return list
}

// HasLeafWithoutAuthorityKeyID reports whether one of the pair's leaves does not name the key identifier of its CA.
func (p Pair) HasLeafWithoutAuthorityKeyID() bool {
	return slices.ContainsFunc(p.leaves, func(f kube.Found) bool { return f.Renewable && len(f.Leaf().AuthorityKeyId) == 0 })
}

// hasLeafOf reports whether a CA has signed one of the pair's leaves.
func (p Pair) hasLeafOf(ca *x509.Certificate) bool {
	if ca == nil {
		return false
	}
	return slices.ContainsFunc(p.leaves, func(f kube.Found) bool { return kube.Leads(f.Chain, []*x509.Certificate{ca}) })
}

// leafOfKey returns a leaf that the pair's private key has signed, or nil. It needs no certificate of the CA.
func (p Pair) leafOfKey() *x509.Certificate {
	key, err := x509.ParsePKIXPublicKey(p.Key)
	if err != nil {
		return nil
	}
	for _, f := range p.leaves {
		issuer := &x509.Certificate{PublicKey: key, RawSubject: f.Leaf().RawIssuer}
		if kube.Leads(f.Chain[:1], []*x509.Certificate{issuer}) {
			return f.Leaf()
		}
	}
	return nil
}
