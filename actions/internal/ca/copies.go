package ca

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/base64"
	"maps"
	"path"
	"slices"

	"certbook/actions/internal/issue"
	"certbook/actions/internal/pki"
	"certbook/actions/internal/signer"
	"certbook/actions/kube"
	"certbook/engine"
)

var InBase64 = base64.StdEncoding.EncodeToString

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
		return !differs || !bytes.Contains(config, []byte(InBase64(b)))
	})
}

// CopiesOf returns the kubeconfigs of a host and the bundles of its components that a change concerns,
// except some files.
func CopiesOf(layout kube.Layout, c change, except ...string) (files []kube.File) {
	resolved := func(name string) string {
		f, _ := layout.File(name)
		return cmp.Or(f.Target, name)
	}
	seen := map[string]bool{}
	for _, name := range except {
		seen[resolved(name)] = true
	}
	for _, name := range append(slices.Sorted(maps.Keys(layout.Servers)), filesRead(layout)...) {
		f, _ := layout.File(name)
		_, differs := c(f.Data)
		whole := f.Size == int64(len(f.Data)) // no private key was left out
		if !seen[resolved(name)] && (whole && differs || len(c.in(f.Data)) > 0) {
			files, seen[resolved(name)] = append(files, f), true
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

// Sed edits a file on its host.
func Sed(ctx context.Context, h engine.Host, stash *issue.Files, w engine.Workspace, f kube.File, expressions ...string) error {
	return signer.InScratch(ctx, h, w, func(dir string) error {
		edit := engine.Command{Argv: []string{"sed"}, Purpose: "edit " + f.Path, Stdout: path.Join(dir, "edited")}
		for _, e := range expressions {
			edit.Argv = append(edit.Argv, "-e", e)
		}
		edit.Argv = append(edit.Argv, h.Path(cmp.Or(f.Target, f.Path)))
		if _, err := h.Exec(ctx, edit); err != nil {
			return err
		}
		return stash.Install(ctx, h, edit.Stdout, f.Path, engine.FileOptions{})
	})
}
