package ca

import (
	"context"
	"path"
	"regexp"
	"slices"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/hostio/signer"
	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
	"certbook/engine"
)

// SignsWithBundle reports whether a flag tells kube-controller-manager to sign with a file that has several
// certificates. bundle is the content of that file.
func SignsWithBundle(layout kube.Layout, file string, bundle pki.Bundle) bool {
	manager, _ := layout.Pods.Component(kube.ControllerManager)
	namesFile := func(flag string) bool { return slices.Contains(flagFiles(manager, flag), file) }
	return len(bundle) > 1 && slices.ContainsFunc(signingFlags, namesFile)
}

// PointSigner changes the signing flags in the manifest of kube-controller-manager from one file to another one
// in the same directory.
func PointSigner(ctx context.Context, h engine.Host, files *issue.Files, w engine.Workspace, layout kube.Layout, from, to string) error {
	manager, _ := layout.Pods.Component(kube.ControllerManager)
	expression := `s|\(--cluster-signing-[a-z-]*cert-file=.*/\)` + regexp.QuoteMeta(path.Base(from)) + `|\1` + path.Base(to) + `|`
	// sed runs on the host, because the controller only sees a manifest without its secrets.
	return signer.InScratch(ctx, h, w, func(dir string) error {
		edited := path.Join(dir, "edited")
		argv := []string{"sed", "-e", expression, h.Path(Resolved(layout, manager.Path))}
		if _, err := h.Exec(ctx, engine.Command{Argv: argv, Purpose: "edit " + manager.Path, Stdout: edited}); err != nil {
			return err
		}
		return files.Install(ctx, h, edited, manager.Path, engine.FileOptions{})
	})
}

// lacksSignerFile reports whether the static pod of kube-controller-manager needs a file with only the chosen CA.
func (g gap) lacksSignerFile() bool {
	manager, _ := g.layout.Pods.Component(kube.ControllerManager)
	isLeftToRotation := g.chosen.Bundle != "" && !g.isBehind
	if g.chosen.Name != pki.ClusterCA || isLeftToRotation || manager.Unit != "" {
		return false
	}
	file, _ := g.layout.File(SignerFile(g.own.File))
	hasEarlierCA := g.isBehind && SignsWith(g.layout, SignerFile(g.own.File)) && string(file.Data) != g.own.Public
	return hasEarlierCA || SignsWithBundle(g.layout, g.own.File, g.own.Bundle)
}

// separateSigner gives kube-controller-manager that file, if it needs one now that the CA is in place.
func (a *installCAs) separateSigner(ctx context.Context, h engine.Host, chosen pki.ChosenCA) error {
	if chosen.Name != pki.ClusterCA {
		return nil
	}
	gaps, err := a.gaps(ctx, h, chosen)
	if err != nil || len(gaps) == 0 || !gaps[0].lacksSignerFile() {
		return err
	}
	g, file := gaps[0], SignerFile(gaps[0].own.File)
	manager, _ := g.layout.Pods.Component(kube.ControllerManager)
	a.written = append(a.written, file, manager.Path)
	if err := a.replaced.Write(ctx, h, file, []byte(g.own.Public), engine.FileOptions{Mode: 0o644}); err != nil {
		return err
	}
	return PointSigner(ctx, h, &a.replaced, a.workspace, g.layout, g.own.File, file)
}
