package ca

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/base64"
	"maps"
	"slices"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
	"certbook/engine"
)

// A bundleChange returns the new text of a bundle of CAs, and whether that differs from the old one.
type bundleChange func(bundle []byte) (fresh []byte, differs bool)

// renews returns the change that puts ca in the place of outdated certificates.
func renews(chosen pki.ChosenCA, ca *x509.Certificate) bundleChange {
	return func(bundle []byte) ([]byte, bool) {
		fresh, _ := pki.ReplaceCert(bundle, ca)
		return fresh, chosen.Outdates(bundle)
	}
}

// editsOf returns what the change does to the bundles in a kubeconfig. A bundle that is not written in one
// line is left to the next renewal.
func (c bundleChange) editsOf(config []byte) (edits []issue.CAEdit) {
	for _, old := range EmbeddedCAs(config) {
		fresh, differs := c(old)
		if differs && bytes.Contains(config, base64.StdEncoding.AppendEncode(nil, old)) {
			edits = append(edits, issue.CAEdit{Old: old, New: fresh})
		}
	}
	return edits
}

// concerns reports whether the change can be made in a bundle or a kubeconfig, and makes a difference.
func (c bundleChange) concerns(f kube.File) bool {
	_, differs := c(f.Data)
	hasNoKey := f.Size == int64(len(f.Data)) // Private keys are left out when a file is read.
	return differs && hasNoKey || len(c.editsOf(f.Data)) > 0
}

// CopiesOf returns the kubeconfigs of a host and the bundles of its components that a change concerns,
// except some files. Of several links to one file, it returns the first.
func CopiesOf(layout kube.Layout, c bundleChange, except ...string) (files []kube.File) {
	seen := map[string]bool{}
	for _, name := range except {
		seen[Resolved(layout, name)] = true
	}
	for _, name := range append(slices.Sorted(maps.Keys(layout.Servers)), filesRead(layout)...) {
		if f, _ := layout.File(name); !seen[Resolved(layout, name)] && c.concerns(f) {
			files = append(files, f)
			seen[Resolved(layout, name)] = true
		}
	}
	return files
}

// Rewrite changes one of these files. A kubeconfig is changed on the host, where its key stays.
func Rewrite(ctx context.Context, h engine.Host, files *issue.Files, w engine.Workspace, f kube.File, c bundleChange) error {
	if fresh, differs := c(f.Data); differs {
		return files.Write(ctx, h, f.Path, fresh, engine.FileOptions{})
	}
	return files.EditKubeconfig(ctx, h, w, f, issue.Edit{CAs: c.editsOf(f.Data)})
}
