package rotate

import (
	"context"
	"crypto/x509"
	"fmt"
	"path"
	"slices"

	"certbook/actions/internal/ca"
	"certbook/actions/internal/issue"
	"certbook/actions/internal/pki"
	"certbook/actions/internal/signer"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/actions/node"
	"certbook/actions/replaced"
	"certbook/engine"
	"certbook/schema/display"
)

// reissueCerts has the target of a rotation sign a host's certificates.
type reissueCerts struct {
	Rotations []pki.Rotation `yaml:"rotations" required:"true" examples:"[[{name: ca, from: m1}]]" doc:"the output rotations of plan-rotation"`
	Node      string         `yaml:"node" required:"true" examples:"[node-a]" doc:"the host's name in the cluster, from preflight; a worker gets certificates for no other"`
	Groups    []string       `yaml:"groups" default:"${host.groups}" doc:"the host's groups, which say what it may get"`

	Host     string              `yaml:"host" default:"${host.name}" doc:"the host's name in the inventory"`
	Address  string              `yaml:"address" default:"${host.addr}" doc:"its address there"`
	Hosts    []pki.InventoryHost `yaml:"hosts" examples:"[[{name: m1, node: node-a}]]" doc:"all hosts of the inventory; a worker gets no name of another one"`
	APINames []string            `yaml:"api_names" examples:"[['DNS:api.example']]" doc:"sans of the API servers, from check-expiry; a worker gets none of them"`

	issued    []engine.Change
	replaced  replaced.Stash
	workspace engine.Workspace
}

// reissue is what reissueCerts leaves.
type reissue struct {
	Others []string `expr:"others" examples:"[[/etc/kubernetes/konnectivity-server.conf]]" doc:"files with a certificate that is not kubeadm's or the kubelet's, and that only the CA which is to go has signed" json:"others"`
}

// ReissueCertsSpec describes the action reissue-certs.
func ReissueCertsSpec() engine.Spec {
	return engine.Spec{
		New: func(w engine.Workspace) engine.Action {
			return &reissueCerts{workspace: w, replaced: replaced.Stash{Dir: w.Replaced()}}
		},
		Outputs:  reissue{},
		Outdates: true,
		Verb:     "renew",
		Object:   "certificate",
		Summary:  "have the new CA of a rotation sign the certificates of a host",
		Doc: `Each certificate of kubeadm and the kubelet that the old CA has signed gets a new key,
which stays on its host, and the same subject, names and usages. It is valid for a year,
or as long as before. The CA's key signs on the host that has it. Other certificates of
the old CA are a finding.

Until the old CA is dropped, the API server also presents the new CA as signed by the
old one. So clients that only know the old CA go on working.`,
		Example: Example + `
- id: leaves
  action: reissue-certs
  with: {rotations: "${steps.course.rotations}", node: node-a}`,
	}
}

var _ engine.Reverter = (*reissueCerts)(nil)

// leaf is a certificate that must be issued again.
type leaf struct {
	kube.Found
	pki.Rotation
	ca   pki.Member        // the target; unset in a plan that has yet to make it
	want *x509.Certificate // subject, names and usages of the new certificate
}

// reissuing is what the CA that is to go has signed on a host.
type reissuing struct {
	todo    []leaf
	others  []string         // paths of the certificates that are not issued again
	refused []engine.Finding // why the host may not have some of those
}

// find sorts the certificates that the CA which is to go has signed.
func (a *reissueCerts) find(ctx context.Context, p engine.Probe) (found reissuing, err error) {
	layout, pairs, err := ca.Survey(ctx, p)
	if err != nil {
		return found, err
	}
	for _, r := range a.Rotations {
		bundle := pairs[r.Name].Bundle
		target := r.TargetIn(bundle)
		leaving := r.Leaving(bundle)
		for _, f := range kube.Inventory(layout, nil) {
			if f.Unused || !leaving.HaveSigned(f.Leaf()) {
				continue
			}
			if f.KeyFile != f.KeyPath { // The kubeconfig refers to files of the site.
				found.others = append(found.others, f.Path)
				continue
			}
			if err := a.grant(ctx, p, leaf{Found: f, Rotation: r, ca: target}, leaving, &found); err != nil {
				return found, err
			}
		}
		for _, f := range kube.Unmanaged(layout) {
			inUse := f.UsedAs != "" || f.Kind == kube.KindKubeconfig
			if inUse && leaving.HaveSigned(f.Leaf()) {
				found.others = append(found.others, f.Path)
			}
		}
	}
	return found, nil
}

// grant decides what the host gets in place of a certificate, and adds that to found.
func (a *reissueCerts) grant(ctx context.Context, p engine.Probe, l leaf, leaving pki.Leaving, found *reissuing) error {
	confirmed := leaving.Confirm(l.Leaf())
	runsEtcd := l.Rotation.Name == pki.EtcdCA && slices.Contains(a.Groups, "etcd")
	if slices.Contains(a.Groups, "masters") || runsEtcd && confirmed {
		l.want = l.Leaf()
		found.todo = append(found.todo, l)
		return nil
	}
	if l.Rotation.Name != pki.ClusterCA {
		found.others = append(found.others, l.Path)
		return nil
	}
	holdsKey, err := issue.HoldsKeyOf(ctx, p, l.Found)
	if err != nil {
		return err
	}
	nodes := pki.Nodes{Hosts: a.Hosts, APINames: a.APINames}
	decide := nodes.KubeletClient
	if l.Found.Name == "kubelet-server" {
		decide = nodes.KubeletServer
	}
	var refusal error
	l.want, refusal = decide(pki.InventoryHost{Name: a.Host, Address: a.Address, Node: a.Node}, l.Leaf(), confirmed && holdsKey)
	if refusal == nil {
		found.todo = append(found.todo, l)
		return nil
	}
	found.others = append(found.others, l.Path)
	found.refused = append(found.refused, engine.Finding{
		What: display.Message("%s is not signed again: %v", l.Path, refusal),
		Cure: display.Message("find out how it came to this host; then run 'kubeadm reset' there, and let the node join again"),
	})
	return nil
}

// Check implements engine.Action.
func (a *reissueCerts) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	found, err := a.find(ctx, p)
	todo, others := found.todo, found.others
	res := engine.Result{Outputs: reissue{others}, Done: a.issued}
	for _, l := range todo {
		if _, err := signer.Algorithm(l.Leaf().RawSubjectPublicKeyInfo); err != nil {
			return res, fmt.Errorf("%s %w", l.Path, err)
		}
		res.Changes = append(res.Changes, engine.Change{Subject: l.Found.Name, Path: l.Path, From: "signed by the other CA", To: "signed by the CA that remains",
			Why: display.Message("stage 2: sign with the key that remains"), Before: l.Evidence(), Cost: node.KeepsAPI(keyTakes)})
	}
	if len(others) > 0 {
		res.Findings = []engine.Finding{{
			What: display.Message("the CA that is to go has signed certificates that Certbook does not issue: %s", display.Names(others, node.MaxNamed)),
			Cure: display.Message("sign them again with the first CA in its file before the stage drop, and restart what uses them"),
		}}
	}
	res.Findings = append(res.Findings, found.refused...)
	return res, err
}

// Apply implements engine.Applier.
func (a *reissueCerts) Apply(ctx context.Context, h engine.Host) error {
	found, err := a.find(ctx, h)
	if err != nil {
		return err
	}
	return signer.InScratch(ctx, h, a.workspace, func(dir string) error {
		var files []engine.Copy
		var issued []engine.Change
		for _, l := range found.todo {
			base := path.Join(dir, l.Found.Name)
			chain, err := l.issue(ctx, h, base)
			if err != nil {
				return fmt.Errorf("%s: %w", l.Found.Name, err)
			}
			more, err := l.pack(ctx, h, base, chain)
			if err != nil {
				return fmt.Errorf("%s: %w", l.Found.Name, err)
			}
			fresh := kube.Found{Chain: chain}
			files, issued = append(files, more...), append(issued, engine.Change{Subject: l.Found.Name, Path: l.Path, To: fresh.Expiry(), Before: l.Evidence(), After: fresh.Evidence()})
		}
		a.issued = issued
		return a.replaced.InstallAll(ctx, h, files)
	})
}

// issue creates the key BASE.key, and returns its certificate with what belongs after it.
func (l leaf) issue(ctx context.Context, h engine.Host, base string) ([]*x509.Certificate, error) {
	if l.ca.Cert == nil {
		return nil, display.Errorf("this host does not trust the new CA yet; run rotate-files first")
	}
	old := l.Leaf()
	key, err := signer.NewKeyLike(ctx, h, base+".key", old.RawSubjectPublicKeyInfo)
	if err != nil {
		return nil, err
	}
	now, err := h.Now(ctx)
	if err != nil {
		return nil, err
	}
	ca, err := signingCA(ctx, h, l.Rotation, l.ca)
	if err != nil {
		return nil, err
	}
	fresh, err := ca.Issue(ctx, l.want, key, now, max(365*day, old.NotAfter.Sub(now)))
	if err != nil || l.Found.Name != "apiserver" || l.Other == "" {
		return []*x509.Certificate{fresh}, err
	}
	if ca, err = signingCA(ctx, h, l.Rotation, pki.FirstMember(l.Other)); err != nil {
		return nil, err
	}
	c := l.ca.Cert
	bridge, err := ca.Certify(ctx, &x509.Certificate{
		RawSubject: c.RawSubject, SubjectKeyId: c.SubjectKeyId, KeyUsage: c.KeyUsage, IsCA: true, BasicConstraintsValid: true, NotBefore: c.NotBefore, NotAfter: c.NotAfter,
	}, l.ca.Key)
	return []*x509.Certificate{fresh, bridge}, err
}

// pack brings the new pair into the form of the old one, and returns what to install.
func (l leaf) pack(ctx context.Context, h engine.Host, base string, chain []*x509.Certificate) ([]engine.Copy, error) {
	if err := h.WriteFile(ctx, base+".crt", certificate.EncodeChain(chain), engine.FileOptions{}); err != nil {
		return nil, err
	}
	args := []string{h.Path(base)}
	switch l.Kind {
	case kube.KindPKI:
		return []engine.Copy{{Src: base + ".key", Dst: l.KeyPath}, {Src: base + ".crt", Dst: l.Path}}, nil
	case kube.KindKubeconfig:
		old, err := l.embedded(ctx, h)
		if err != nil {
			return nil, err
		}
		args = append(args, h.Path(l.Path), ca.InBase64(old))
	}
	_, err := h.Exec(ctx, engine.Script("join certificate and key", joinScript, args...))
	return []engine.Copy{{Src: base + ".new", Dst: l.Path}}, err
}

// EmbeddedCAs returns the certificate as its kubeconfig has it.
func (l leaf) embedded(ctx context.Context, p engine.Probe) ([]byte, error) {
	files, err := p.ReadFiles(ctx, l.Path)
	for _, f := range files {
		config, _ := kubeconfig.ParseKubeconfig(f.Data) // the survey has read it
		for _, u := range config.Users {
			if l.Leaf().Equal(pki.FirstCert(string(u.CertData))) {
				return u.CertData, nil
			}
		}
	}
	if err == nil {
		err = fmt.Errorf("%s has changed meanwhile", l.Path)
	}
	return nil, err
}

// Revert implements engine.Reverter.
func (a *reissueCerts) Revert(ctx context.Context, h engine.Host) error {
	return a.replaced.Revert(ctx, h)
}

// Restore implements engine.Restorer.
func (a *reissueCerts) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return replaced.RestoreStep(ctx, h, earlier, false)
}
