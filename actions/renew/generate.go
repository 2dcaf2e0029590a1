package renew

import (
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// generate writes a new kubeconfig, checks it, and installs it.
func (a *GenKubeconfig) generate(ctx context.Context, h engine.Host, layout kube.Layout, version kube.Version, e existing, id identity) error {
	fresh := path.Join(a.workspace.Scratch(), "kubeconfig")
	var err error
	if a.Signer == byCertbook {
		err = a.sign(ctx, h, layout, id, fresh)
	} else {
		err = a.runKubeadm(ctx, h, layout, version, id, fresh)
	}
	if err != nil {
		return err
	}
	if err := a.accept(ctx, h, layout, fresh, e, id); err != nil {
		return display.Errorf("kubeadm generated a wrong kubeconfig; nothing was replaced: %w", err)
	}
	if a.rotates() {
		return a.installRotating(ctx, h, layout, e, fresh)
	}
	return a.replaced.Install(ctx, h, fresh, a.path(), engine.FileOptions{})
}

// runKubeadm has kubeadm write the kubeconfig fresh.
func (a *GenKubeconfig) runKubeadm(ctx context.Context, h engine.Host, layout kube.Layout, version kube.Version, id identity, fresh string) error {
	if err := a.scratch(ctx, h, layout); err != nil {
		return err
	}
	config := ""
	if version.Has(kube.KubeconfigConfig) {
		data, err := a.configuration(ctx, h, layout, version)
		if err != nil {
			return err
		}
		config = scratchConfig
		if err := h.WriteFile(ctx, path.Join(a.workspace.Scratch(), scratchConfig), data, engine.FileOptions{Mode: 0o600}); err != nil {
			return err
		}
	}
	argv, err := kube.KubeconfigUserArgv(version, id.name, id.organizations, config)
	if err != nil {
		return err
	}
	argv = append(argv, "--rootfs="+h.Path(a.workspace.Scratch()))
	if !version.Has(kube.KubeconfigConfig) {
		argv = append(argv, "--cert-dir="+layout.CertificatesDir)
		if api, ok := layout.Pods.Component(kube.APIServer); ok && net.ParseIP(api.Args.Value("advertise-address")).IsGlobalUnicast() {
			argv = append(argv, "--apiserver-advertise-address="+api.Args.Value("advertise-address"))
		}
	}
	cmdCtx, cancel := context.WithTimeout(ctx, kubeadmTimeout)
	defer cancel()
	_, err = h.Exec(cmdCtx, engine.Command{Argv: argv, Stdout: fresh})
	return err
}

// scratch creates the scratch directory with copies of the files that kubeadm needs.
func (a *GenKubeconfig) scratch(ctx context.Context, h engine.Host, layout kube.Layout) error {
	files := kubeadmFiles(layout)
	if _, err := h.Exec(ctx, makeCopies(h.Path("/"), h.Path(a.workspace.Scratch()), files)); err != nil {
		return fmt.Errorf("copies in %s: %w", a.workspace.Scratch(), err)
	}
	return nil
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

// accept checks the generated file, and carries over the text of the old one, or at least
// its server and CA.
func (a *GenKubeconfig) accept(ctx context.Context, h engine.Host, layout kube.Layout, fresh string, e existing, id identity) error {
	f, err := node.ReadFile(ctx, h, fresh)
	if err != nil {
		return err
	}
	if f == nil {
		return fmt.Errorf("kubeadm did not write a file")
	}
	config, err := kubeconfig.ParseKubeconfig(f.Data)
	if err != nil {
		return err
	}
	_, user, err := config.Current()
	if err != nil {
		return err
	}
	leaf, err := user.Leaf()
	if err != nil {
		return err
	}
	if leaf.Subject.CommonName != id.name || !sameSet(leaf.Subject.Organization, id.organizations) {
		return fmt.Errorf("its certificate is for %s, not for %s of %s", certificate.Subject(leaf), id.name, strings.Join(id.organizations, ", "))
	}
	public, err := h.PublicKeys(ctx, fresh)
	if err != nil {
		return err
	}
	now, err := h.Now(ctx)
	if err != nil {
		return err
	}
	ca := kube.ChainOf(kube.Inventory(layout, nil), "ca")
	findings := kube.Judge(nil, leaf, ca, public[fresh], now)
	if kube.HasFatal(findings) {
		return fmt.Errorf("%s", kube.Explain(findings))
	}
	if !a.rotates() { // otherwise certificate and key move to another file
		if done, err := carryOver(ctx, h, e.file, fresh, f.Data, ca); done || err != nil {
			return err
		}
	}
	return setCluster(ctx, h, fresh, f.Data, a.cluster(layout, e, ca))
}

// rotates reports whether the new pair goes to the file that the kubelet rotates.
func (a *GenKubeconfig) rotates() bool { return a.Name == "kubelet" && a.Rotate }

// cluster returns the cluster entry for the generated file: the old file's CA and server, or
// for a new file the server of another kubeconfig on this host.
func (a *GenKubeconfig) cluster(layout kube.Layout, e existing, ca []*x509.Certificate) kubeconfig.Cluster {
	want := kubeconfig.Cluster{CAData: kubeconfig.KeptCA(e.file.Data, ca), Server: cmp.Or(e.cluster.Server, a.Server, layout.ServerFor(a.path()))}
	if want.CAData == nil {
		want.CAData = certificate.EncodeChain(ca)
	}
	return want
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

func sameSet(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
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
	pem := kube.Find(found, "kubelet-client")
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

// installChanged installs conf with some lines replaced. It returns false if they cannot be.
func (a *GenKubeconfig) installChanged(ctx context.Context, h engine.Host, conf kube.File, text string, swaps []kubeconfig.Swap) (bool, error) {
	out := path.Join(a.workspace.Scratch(), "changed")
	err := swap{text: text, file: real(conf), out: out, swaps: swaps}.apply(ctx, h)
	if errors.Is(err, errFormat) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, a.replaced.Install(ctx, h, out, a.path(), engine.FileOptions{})
}

// installRotating writes the new certificate and key to the file that the kubelet rotates,
// and makes kubelet.conf refer to it.
func (a *GenKubeconfig) installRotating(ctx context.Context, h engine.Host, layout kube.Layout, e existing, fresh string) error {
	now, err := h.Now(ctx)
	if err != nil {
		return err
	}
	link := layout.Kubelet.ClientPEM
	pem := path.Join(path.Dir(link), "kubelet-client-"+now.UTC().Format("2006-01-02-15-04-05")+".pem")
	if err := a.saveLink(ctx, h, link); err != nil {
		return err
	}
	a.link = link
	if _, err := h.Exec(ctx, engine.Script("install the new certificate for the kubelet", pemScript, h.Path(fresh), h.Path(pem), h.Path(link),
		h.Path(path.Join(a.workspace.Replaced(), engine.ReplacedList)), pem)); err != nil {
		return err
	}
	a.replaced.New = append(a.replaced.New, pem)
	files, err := h.ReadFiles(ctx, pem)
	if err != nil || len(files) == 0 {
		return fmt.Errorf("%s was not written: %v", pem, err)
	}
	if _, err := certificate.ParseChain(files[0].Data); err != nil {
		return fmt.Errorf("%s: %w", pem, err)
	}
	if done, err := a.point(ctx, h, layout, e.file); done || err != nil {
		return err
	}
	made, err := node.ReadFile(ctx, h, fresh)
	if err != nil || made == nil {
		return fmt.Errorf("%s no longer exists: %v", fresh, err)
	}
	if done, err := a.point(ctx, h, layout, kube.File(*made)); !done || err != nil {
		return fmt.Errorf("cannot make %s refer to %s: %v", fresh, pem, err)
	}
	return nil
}

// saveLink saves the link itself, and records that it will be replaced. Its target is not
// changed.
func (a *GenKubeconfig) saveLink(ctx context.Context, h engine.Host, link string) error {
	_, err := h.Exec(ctx, engine.Script("save the link "+link, saveLinkScript, h.Path(link), h.Path(path.Join(a.workspace.Replaced(), link)), h.Path(path.Join(a.workspace.Replaced(), engine.ReplacedList)), link))
	return err
}
