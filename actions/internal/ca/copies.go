package ca

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/base64"
	"maps"
	"slices"

	"certbook/actions/internal/issue"
	"certbook/actions/internal/pki"
	"certbook/actions/kube"
	"certbook/engine"
)

// A change of bundles returns the new text of one, and whether that differs.
type change func(bundle []byte) (fresh []byte, differs bool)

// renews returns the change that puts ca in the place of outdated certificates.
func renews(w pki.ChosenCA, ca *x509.Certificate) change {
	return func(bundle []byte) ([]byte, bool) {
		fresh, _ := pki.ReplaceCert(bundle, ca)
		return fresh, w.Outdates(bundle)
	}
}

// in returns the bundles of a kubeconfig that it changes. One that is not written in one line is left to
// the renewal.
func (c change) in(config []byte) [][]byte {
	return slices.DeleteFunc(EmbeddedCAs(config), func(b []byte) bool {
		_, differs := c(b)
		return !differs || !bytes.Contains(config, base64.StdEncoding.AppendEncode(nil, b))
	})
}

// CopiesOf returns the kubeconfigs of a host and the bundles of its components that a change concerns,
// except some files.
func CopiesOf(layout kube.Layout, c change, except ...string) (files []kube.File) {
	seen := map[string]bool{}
	for _, name := range except {
		seen[Resolved(layout, name)] = true
	}
	for _, name := range append(slices.Sorted(maps.Keys(layout.Servers)), filesRead(layout)...) {
		f, _ := layout.File(name)
		_, differs := c(f.Data)
		isWhole := f.Size == int64(len(f.Data)) // A file with a private key arrives without it, and cannot be written back.
		changes := isWhole && differs || len(c.in(f.Data)) > 0
		if realPath := Resolved(layout, name); changes && !seen[realPath] {
			files = append(files, f)
			seen[realPath] = true
		}
	}
	return files
}

// Rewrite changes one of these files. A kubeconfig is changed on the host, where its key stays.
func Rewrite(ctx context.Context, h engine.Host, stash *issue.Files, w engine.Workspace, f kube.File, c change) error {
	if fresh, differs := c(f.Data); differs {
		return stash.Write(ctx, h, f.Path, fresh, engine.FileOptions{})
	}
	var edit issue.Edit
	for _, old := range c.in(f.Data) {
		fresh, _ := c(old)
		edit.CAs = append(edit.CAs, issue.CAEdit{Old: old, New: fresh})
	}
	return stash.EditKubeconfig(ctx, h, w, f, edit)
}
