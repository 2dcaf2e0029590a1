package ca

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"maps"
	"path"
	"slices"

	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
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

// outdatedIn returns those bundles of a kubeconfig. One that is not written in one line is left to the
// renewal.
func (w wanted) outdatedIn(config []byte) [][]byte {
	return slices.DeleteFunc(embedded(config), func(b []byte) bool { return !w.outdates(b) || !bytes.Contains(config, []byte(inBase64(b))) })
}

// copies returns the kubeconfigs of a host and the bundles of its components that are outdated, except the
// CA's own file.
func (w wanted) copies(layout kube.Layout, own pair) (files []kube.File) {
	resolved := func(name string) string {
		f, _ := layout.File(name)
		return cmp.Or(f.Target, name)
	}
	seen := map[string]bool{resolved(own.file): true}
	for _, name := range append(slices.Sorted(maps.Keys(layout.Servers)), filesRead(layout)...) {
		f, _ := layout.File(name)
		whole := f.Size == int64(len(f.Data)) // no private key was left out
		if !seen[resolved(name)] && (whole && w.outdates(f.Data) || len(w.outdatedIn(f.Data)) > 0) {
			files, seen[resolved(name)] = append(files, f), true
		}
	}
	return files
}

// replaceCopy puts ca into one of these files. A kubeconfig is changed on the host, where its key stays.
func (a *installCAs) replaceCopy(ctx context.Context, h engine.Host, w wanted, f kube.File, ca *x509.Certificate) (err error) {
	if fresh, ok := swapped(f.Data, ca); ok {
		return a.replaced.Write(ctx, h, f.Path, fresh, engine.FileOptions{})
	}
	scratch := a.workspace.Scratch()
	if _, err := h.Exec(ctx, engine.Command{Argv: []string{"mkdir", "-p", "-m", "0700", "--", h.Path(scratch)}}); err != nil {
		return err
	}
	defer func() {
		_, removeErr := h.Exec(context.WithoutCancel(ctx), engine.Command{Argv: []string{"rm", "-rf", "--", h.Path(scratch)}})
		err = errors.Join(err, removeErr)
	}()
	sed := engine.Command{Argv: []string{"sed"}, Purpose: "replace the CA in " + f.Path, Stdout: path.Join(scratch, "kubeconfig")}
	bundles := w.outdatedIn(f.Data)
	slices.SortFunc(bundles, func(x, y []byte) int { return len(y) - len(x) }) // one may begin with another
	for _, old := range bundles {
		fresh, _ := swapped(old, ca)
		sed.Argv = append(sed.Argv, "-e", "s|"+inBase64(old)+"|"+inBase64(fresh)+"|g") // no character of base64 means anything to sed
	}
	sed.Argv = append(sed.Argv, h.Path(cmp.Or(f.Target, f.Path)))
	if _, err := h.Exec(ctx, sed); err != nil {
		return err
	}
	return a.replaced.Install(ctx, h, sed.Stdout, f.Path, engine.FileOptions{})
}
