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

	"certbook/actions/internal/signer"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/replaced"
	"certbook/engine"
)

var inBase64 = base64.StdEncoding.EncodeToString

// swapped returns a bundle with ca in the place of its other certificates, and whether it has any.
func swapped(bundle []byte, ca *x509.Certificate) (fresh []byte, has bool) {
	chain, _ := certificate.ParseChain(bundle) // empty if it is something else
	for i, c := range chain {
		if sameCA(c, ca) {
			chain[i], has = ca, true
		}
	}
	return certificate.EncodeChain(chain), has
}

// outdates reports whether a bundle has another certificate of the wanted CA.
func (w wanted) outdates(bundle []byte) bool {
	chain, _ := certificate.ParseChain(bundle)
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return sameCA(c, parse(w.Public)) && !w.is(encode(c)) })
}

// A change of bundles returns the new text of one, and whether that differs.
type change func(bundle []byte) (fresh []byte, differs bool)

// renews returns the change that puts ca in the place of outdated certificates.
func (w wanted) renews(ca *x509.Certificate) change {
	return func(bundle []byte) ([]byte, bool) {
		fresh, _ := swapped(bundle, ca)
		return fresh, w.outdates(bundle)
	}
}

// in returns the bundles of a kubeconfig that it changes. One that is not written in one line is left to
// the renewal.
func (c change) in(config []byte) [][]byte {
	return slices.DeleteFunc(embedded(config), func(b []byte) bool {
		_, differs := c(b)
		return !differs || !bytes.Contains(config, []byte(inBase64(b)))
	})
}

// copiesOf returns the kubeconfigs of a host and the bundles of its components that a change concerns,
// except some files.
func copiesOf(layout kube.Layout, c change, except ...string) (files []kube.File) {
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

// rewrite changes one of these files. A kubeconfig is changed on the host, where its key stays.
func rewrite(ctx context.Context, h engine.Host, stash *replaced.Stash, w engine.Workspace, f kube.File, c change) error {
	if fresh, differs := c(f.Data); differs {
		return stash.Write(ctx, h, f.Path, fresh, engine.FileOptions{})
	}
	var expressions []string
	for _, old := range c.in(f.Data) { // no character of base64 means anything to sed; one bundle may begin with another
		fresh, _ := c(old)
		expressions = append(expressions, `s|`+inBase64(old)+`\([^A-Za-z0-9+/=]\)|`+inBase64(fresh)+`\1|g`, `s|`+inBase64(old)+`$|`+inBase64(fresh)+`|`)
	}
	return sed(ctx, h, stash, w, f, expressions...)
}

// sed edits a file on its host.
func sed(ctx context.Context, h engine.Host, stash *replaced.Stash, w engine.Workspace, f kube.File, expressions ...string) error {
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
