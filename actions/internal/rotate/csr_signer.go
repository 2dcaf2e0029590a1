package rotate

import (
	"context"
	"path"
	"regexp"

	"certbook/actions/internal/ca"
	"certbook/actions/internal/pki"
	"certbook/actions/kube"
	"certbook/engine"
)

// csrSigner is how kube-controller-manager signs for kubelets. It refuses a file with two certificates,
// so during a rotation it gets one of its own. Its key stays the CA's.
type csrSigner struct {
	*rotateFiles
	layout kube.Layout
	ca     string // path of the CA's file; "" if this is not the cluster's CA
}

func (a *rotateFiles) signerOf(h holding) csrSigner {
	if h.Name != pki.ClusterCA {
		return csrSigner{}
	}
	return csrSigner{a, h.layout, h.own.File}
}

func (s csrSigner) file() string { return ca.SignerFile(s.ca) }

// separate returns the edits that give the signer a file with one certificate.
func (s csrSigner) separate(first pki.Member) (list []edit) {
	if s.ca == "" || !ca.SignsWith(s.layout, s.ca) && !ca.SignsWith(s.layout, s.file()) {
		return nil
	}
	if f, _ := s.layout.File(s.file()); string(f.Data) != first.Text {
		list = append(list, edit{[]string{s.file()}, func(ctx context.Context, h engine.Host) error {
			return s.replaced.Write(ctx, h, s.file(), []byte(first.Text), engine.FileOptions{Mode: 0o644})
		}})
	}
	return append(list, s.point(s.ca, s.file())...)
}

// reunite returns the edits that undo this. A unit keeps its file, which then has the remaining CA.
func (s csrSigner) reunite() []edit {
	if m, _ := s.layout.Pods.Component(kube.ControllerManager); s.ca == "" || m.Unit != "" {
		return nil
	}
	list := s.point(s.file(), s.ca)
	if s.layout.Exists(s.file()) {
		list = append(list, edit{[]string{s.file()}, func(ctx context.Context, h engine.Host) error { return s.replaced.Remove(ctx, h, s.file()) }})
	}
	return list
}

// point returns the edit that makes the manifest name another file, if it names the one.
func (s csrSigner) point(from, to string) []edit {
	if !ca.SignsWith(s.layout, from) {
		return nil
	}
	m, _ := s.layout.Pods.Component(kube.ControllerManager)
	f, _ := s.layout.File(m.Path)
	expression := `s|\(--cluster-signing-[a-z-]*cert-file=.*/\)` + regexp.QuoteMeta(path.Base(from)) + `|\1` + path.Base(to) + `|`
	return []edit{{[]string{m.Path}, func(ctx context.Context, h engine.Host) error {
		return ca.Sed(ctx, h, &s.replaced, s.workspace, f, expression)
	}}}
}
