package ca

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"certbook/actions/internal/trust"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// csrSigner is how kube-controller-manager signs for kubelets. It refuses a file with two certificates,
// so during a rotation it gets one of its own. Its key stays the CA's.
type csrSigner struct {
	*rotateFiles
	layout kube.Layout
	ca     string // path of the CA's file; "" if this is not the cluster's CA
}

func (a *rotateFiles) signerOf(h holding) csrSigner {
	if h.Name != clusterCA {
		return csrSigner{}
	}
	return csrSigner{a, h.layout, h.own.file}
}

func (s csrSigner) file() string { return strings.TrimSuffix(s.ca, ".crt") + "-signer.crt" }

// signingFlags are the flags for the certificate of all signers, and of single ones.
var signingFlags = []string{"cluster-signing-cert-file", "cluster-signing-kubelet-client-cert-file", "cluster-signing-kubelet-serving-cert-file",
	"cluster-signing-kube-apiserver-client-cert-file", "cluster-signing-legacy-unknown-cert-file"}

// signsWith reports whether a flag of kube-controller-manager names a file.
func signsWith(layout kube.Layout, file string) bool {
	m, _ := layout.Pods.Component(kube.ControllerManager)
	return slices.ContainsFunc(signingFlags, func(flag string) bool { return path.Base(m.Args.Value(flag)) == path.Base(file) })
}

// obstacle says why the signer of a host cannot be given another file, or returns "".
func obstacle(layout kube.Layout, ca string) string {
	if m, _ := layout.Pods.Component(kube.ControllerManager); m.Unit != "" && signsWith(layout, ca) {
		return display.Message("%s signs with %s, which must not have two certificates; copy that file to %s, name the copy in the unit's flags --cluster-signing-*, and run again", m.Unit, ca, csrSigner{ca: ca}.file())
	}
	return ""
}

// separate returns the edits that give the signer a file with one certificate.
func (s csrSigner) separate(first trust.Member) (list []edit) {
	if s.ca == "" || !signsWith(s.layout, s.ca) && !signsWith(s.layout, s.file()) {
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
		list = append(list, edit{[]string{s.file()}, func(ctx context.Context, h engine.Host) error { return h.Remove(ctx, s.file(), s.replaced.Dir) }})
	}
	return list
}

// point returns the edit that makes the manifest name another file, if it names the one.
func (s csrSigner) point(from, to string) []edit {
	if !signsWith(s.layout, from) {
		return nil
	}
	m, _ := s.layout.Pods.Component(kube.ControllerManager)
	f, _ := s.layout.File(m.Path)
	expression := `s|\(--cluster-signing-[a-z-]*cert-file=.*/\)` + regexp.QuoteMeta(path.Base(from)) + `|\1` + path.Base(to) + `|`
	return []edit{{[]string{m.Path}, func(ctx context.Context, h engine.Host) error {
		return sed(ctx, h, &s.replaced, s.workspace, f, expression)
	}}}
}
