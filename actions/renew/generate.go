package renew

import (
	"cmp"
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"path"
	"time"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/hostio/signer"
	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// generate gives the kubeconfig a new certificate.
func (a *GenKubeconfig) generate(ctx context.Context, h engine.Host, b basis, e existing, id identity) (err error) {
	found := kube.Inventory(b.layout, nil)
	request := issue.Request{
		Found: kube.Found{Cert: kube.Cert{Name: a.Name, Kind: kube.KindKubeconfig, Path: a.path(), KeyPath: a.path()}},
		Want: &x509.Certificate{
			Subject:     pkix.Name{CommonName: id.name, Organization: id.organizations},
			KeyUsage:    issue.KubeadmUsage,
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		},
		CAs:        kube.ChainOf(found, "ca"),
		Algorithm:  kube.CommonAlgorithm(found),
		Kubeconfig: issue.Kubeconfig{Old: e.file, Server: a.server(b.layout, e), MendCA: true, MayRewrite: true},
	}
	if request.Issuer, err = a.issuer(ctx, h, b, e, request.Want); err != nil {
		return err
	}
	if a.rotates() {
		return a.replaceRotating(ctx, h, b, request)
	}
	return a.replace(ctx, h, request)
}

// issuer returns who issues the new certificate. One that is only repaired keeps its dates, which kubeadm
// cannot do.
func (a *GenKubeconfig) issuer(ctx context.Context, h engine.Host, b basis, e existing, want *x509.Certificate) (issue.Issuer, error) {
	ca := kube.Find(kube.Inventory(b.layout, nil), "ca")
	if ca.Leaf() == nil {
		return nil, errors.New(unreadableCA(ca))
	}
	own := signer.CA{Cert: ca.Leaf(), Host: h, KeyFile: ca.KeyPath}
	isElsewhere := a.elsewhere.Host != nil
	if isElsewhere {
		own = a.elsewhere
	}
	isRepair := e.found.Fault != "" || e.wrongCA
	keepsDates := isRepair && pki.Wish{Before: a.Before.Std(), Force: a.Force}.KeepsDates(e.found, ca.Chain, b.now)
	switch {
	case keepsDates && e.found.Leaf().Subject.CommonName == want.Subject.CommonName && signer.Ready(ctx, h) == nil:
		return &issue.Signer{CA: own, Dates: pki.DatesOf(e.found.Leaf())}, nil
	case a.Signer == byCertbook, isVersion1CA(ca.Leaf()), isElsewhere:
		return &issue.Signer{CA: own, Dates: pki.NewDates(b.now, year)}, nil
	case !b.version.Has(kube.KubeconfigConfig):
		return &issue.KubeadmUser{Layout: b.layout, Version: b.version}, nil
	}
	config, err := a.configuration(ctx, h, b.layout, b.version)
	return &issue.KubeadmUser{Layout: b.layout, Version: b.version, Config: config}, err
}

func (a *GenKubeconfig) configuration(ctx context.Context, p engine.Probe, layout kube.Layout, version kube.Version) ([]byte, error) {
	if a.Config == "" {
		return diskConfig(layout, version, a.Before)
	}
	f, err := node.ReadFile(ctx, p, a.Config)
	if err != nil {
		return nil, err
	}
	if f == nil {
		return nil, fmt.Errorf("config: no file %s", a.Config)
	}
	return f.Data, nil
}

// replace carries out the one request of the step.
func (a *GenKubeconfig) replace(ctx context.Context, h engine.Host, request issue.Request) error {
	result, err := issue.Replace(ctx, h, issue.Job{Workspace: a.workspace, Files: &a.files, Requests: []issue.Request{request}})
	a.findings = result.Findings
	if wrong, ok := errors.AsType[*issue.WrongError](err); ok && a.Signer != byCertbook {
		return display.Errorf("kubeadm generated a wrong kubeconfig; nothing was replaced: %s", wrong.Problems)
	}
	return err
}

// rotates reports whether the new pair goes to the file that the kubelet rotates.
func (a *GenKubeconfig) rotates() bool { return a.Name == "kubelet" && a.Rotate }

// server returns the old file's server, or for a new file that of another kubeconfig on this host.
func (a *GenKubeconfig) server(layout kube.Layout, e existing) string {
	return cmp.Or(e.cluster.Server, a.Server, layout.ServerFor(a.path()))
}

// replaceCA replaces the copy of the CA with the host's. It returns false if the file has no line
// for that.
func (a *GenKubeconfig) replaceCA(ctx context.Context, h engine.Host, layout kube.Layout, e existing) (bool, error) {
	ca := certificate.EncodeChain(kube.ChainOf(kube.Inventory(layout, nil), "ca"))
	text, swaps, ok := kubeconfig.ClusterLines(e.file.Data, kubeconfig.Cluster{CAData: ca})
	if !ok || len(swaps) == 0 {
		return false, nil
	}
	return a.installChanged(ctx, h, e.file, text, swaps)
}

// repoint changes a kubelet.conf with its own certificate to refer to the PEM file that the
// kubelet rotates, if that is valid.
func (a *GenKubeconfig) repoint(ctx context.Context, h engine.Host, layout kube.Layout, e existing) (bool, error) {
	now, err := h.Now(ctx)
	if err != nil {
		return false, err
	}
	found := kube.Inventory(layout, nil)
	pem := kube.Find(found, "kubelet-client")
	if !layout.Kubelet.Embedded || !a.rotated(layout, found, now) {
		return false, nil
	}
	public, err := h.PublicKeys(ctx, pem.Path)
	if err != nil || !certificate.HasKeyOf(public[pem.Path], pem.Leaf()) {
		return false, err
	}
	return a.point(ctx, h, layout, e.file)
}

// rotated reports whether the certificate that the kubelet rotates is valid.
func (a *GenKubeconfig) rotated(layout kube.Layout, found []kube.Found, now time.Time) bool {
	pem := kube.Find(kube.Examine(layout, found, nil), "kubelet-client")
	if isRefused(pem) {
		return false
	}
	return pem.State(now, a.Before.Std()) == kube.OK && certificate.SignedBy(pem.Leaf(), kube.ChainOf(found, "ca")) != nil &&
		pem.Leaf().Subject.CommonName == "system:node:"+layout.Node.Name
}

// point replaces kubelet.conf with conf, changed to refer to the PEM file that the kubelet
// rotates. It returns false if conf cannot be changed that way.
func (a *GenKubeconfig) point(ctx context.Context, h engine.Host, layout kube.Layout, conf kube.File) (bool, error) {
	text, swaps, ok := kubeconfig.PEMLines(conf.Data, layout.Kubelet.ClientPEM, kube.ChainOf(kube.Inventory(layout, nil), "ca"))
	if !ok {
		return false, nil
	}
	return a.installChanged(ctx, h, conf, text, swaps)
}

// installChanged replaces some lines of the kubeconfig conf. It returns false if they cannot be replaced.
func (a *GenKubeconfig) installChanged(ctx context.Context, h engine.Host, conf kube.File, text string, swaps []kubeconfig.Swap) (bool, error) {
	err := a.files.EditKubeconfig(ctx, h, a.workspace, conf, issue.Edit{Swaps: swaps, Text: text})
	if errors.Is(err, issue.ErrFormat) {
		return false, nil
	}
	return err == nil, err
}

// replaceRotating does what the kubelet does when it rotates its certificate: it writes the new pair to a
// new file, and moves the link. Then it makes kubelet.conf refer to that link.
func (a *GenKubeconfig) replaceRotating(ctx context.Context, h engine.Host, b basis, request issue.Request) error {
	link := b.layout.Kubelet.ClientPEM
	pem := path.Join(path.Dir(link), "kubelet-client-"+b.now.UTC().Format("2006-01-02-15-04-05")+".pem")
	request.Kind = kube.KindPEM
	request.Path, request.KeyPath = pem, pem
	if _, err := h.Exec(ctx, engine.Command{Argv: []string{"mkdir", "-p", "--", h.Path(path.Dir(pem))}}); err != nil {
		return err
	}
	if err := a.replace(ctx, h, request); err != nil {
		return err
	}
	if err := a.moveLink(ctx, h, link, pem); err != nil {
		return err
	}
	conf := request.Kubeconfig
	if done, err := a.point(ctx, h, b.layout, conf.Old); done || err != nil {
		return err
	}
	cas := kubeconfig.KeptCA(conf.Old.Data, request.CAs)
	if cas == nil {
		cas = certificate.EncodeChain(request.CAs)
	}
	text := issue.KubeconfigReferring(conf.Server, cas, request.Want.Subject.CommonName, link)
	return a.files.Write(ctx, h, a.path(), text, engine.FileOptions{})
}

// moveLink makes a link refer to another file in its directory. It saves the link itself for a rollback,
// and does not change the old target.
func (a *GenKubeconfig) moveLink(ctx context.Context, h engine.Host, link, target string) error {
	saved, list := path.Join(a.workspace.Replaced(), link), path.Join(a.workspace.Replaced(), engine.ReplacedList)
	if _, err := h.Exec(ctx, engine.Script("save the link "+link, saveLinkScript, h.Path(link), h.Path(saved), h.Path(list), link)); err != nil {
		return err
	}
	a.link = link
	_, err := h.Exec(ctx, engine.Script("move the link "+link, linkScript, path.Base(target), h.Path(link)))
	return err
}
