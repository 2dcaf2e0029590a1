package renew

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/hostio/signer"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/actions/node"
	"certbook/actions/replaced"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// GenKubeconfig generates a kubeconfig with a new client certificate.
type GenKubeconfig struct {
	Name          string          `yaml:"name" required:"true" examples:"[kubelet, ops]" doc:"admin, super-admin, controller-manager, scheduler, kubelet, or a name of your own"`
	ClientName    string          `yaml:"client_name" examples:"[jane]" doc:"common name of the certificate; for the five known names the default is that of the existing file, or else kubeadm's"`
	Organizations []string        `yaml:"organizations" examples:"[[ops]]" doc:"organizations (groups) of the certificate; for the five known names the default is those of the existing file, or else kubeadm's"`
	Path          string          `yaml:"path" examples:"[/etc/kubernetes/ops.conf]" doc:"path of the kubeconfig; /etc/kubernetes/NAME.conf if not set"`
	Server        string          `yaml:"server" examples:"[https://10.0.0.1:6443]" doc:"server URL for a new file; an existing file keeps its own"`
	Before        schema.Duration `yaml:"before" default:"30d" doc:"replace the file if its certificate expires within this time"`
	Force         bool            `yaml:"force" doc:"replace the file even if it is valid"`
	Rotate        bool            `yaml:"rotate" default:"true" doc:"for kubelet: write certificate and key to the file that the kubelet rotates (kubelet-client-current.pem), and refer to it in kubelet.conf"`
	Config        string          `yaml:"config" examples:"[/etc/kubernetes/kubeadm.yaml]" doc:"a kubeadm configuration file on the host; by default one is generated from the files on disk"`
	Signer        string          `yaml:"signer" default:"kubeadm" enum:"kubeadm|certbook" doc:"as for renew-certs"`

	files     issue.Files
	findings  []engine.Finding // of Apply
	old       kube.Found       // the previous client certificate
	link      string           // kubelet-client-current.pem, if it was changed
	made      bool
	elsewhere signer.CA // It has no host unless another master signs.
	onlyCA    bool      // the certificate is good, but not the copy of the CA
	workspace engine.Workspace

	// Deprecated: the workspace has the directories.
	Stash, Scratch string
}

// GenKubeconfigSpec describes the action gen-kubeconfig.
func GenKubeconfigSpec() engine.Spec {
	return engine.Spec{
		New:     func(w engine.Workspace) engine.Action { return &GenKubeconfig{workspace: w} },
		Verb:    "generate",
		Object:  "kubeconfig",
		Summary: "generate a kubeconfig with a new client certificate",
		Doc: `Uses the host's kubeadm (kubeadm kubeconfig user). The new file is written to a
temporary directory, with mode 0600, and checked: it must parse, certificate and
key must match, and the common name, organizations and CA must be correct. It gets
the server URL and CA bundle of the existing file, and then replaces it
atomically, with the same owner and mode. If anything fails, the old file is
unchanged.

A valid file is not changed: renew-certs already renews admin.conf,
controller-manager.conf and scheduler.conf. One that is damaged, lacks its key or is
not signed by the CA is replaced, and keeps its dates unless it is due. If only its
copy of the CA is damaged, foreign or outdated, only that is replaced, for which the
CA's key is not needed.

For kubelet, the node's name is taken from the existing certificate, never from
the hostname. If kubelet.conf embeds a certificate or refers to another one, but
there is a valid kubelet-client-current.pem, kubelet.conf is only changed to refer
to that file.`,
		Example: `- id: kubelet_conf
  action: gen-kubeconfig
  with: {name: kubelet}`,

		Outdates: true,
	}
}

var (
	_ engine.Reverter  = (*GenKubeconfig)(nil)
	_ engine.Validator = (*GenKubeconfig)(nil)
)

// Validate implements engine.Validator.
func (a *GenKubeconfig) Validate() error {
	if a.Name == "" || strings.ContainsAny(a.Name, "/ \t\n'\"") {
		return fmt.Errorf("name: %q is not a name", a.Name)
	}
	if a.Path != "" && !path.IsAbs(a.Path) {
		return fmt.Errorf("path: %q is not an absolute path", a.Path)
	}
	if _, known := kube.IssuedConf(a.Name); !known && a.Name != kubelet && a.ClientName == "" {
		return fmt.Errorf("client_name: the common name is required for %q", a.Name)
	}
	if strings.ContainsAny(a.Server, "|\\&\n\r ") {
		return fmt.Errorf("server: %q is not a URL", a.Server)
	}
	return nil
}

func (a *GenKubeconfig) path() string {
	if a.Path != "" {
		return a.Path
	}
	return path.Join(kube.ConfigDir, a.Name+".conf")
}

// kubelet is the name of the kubelet's kubeconfig, which kubeadm does not renew.
const kubelet = "kubelet"

// identity is the subject of a client certificate.
type identity struct {
	name          string
	organizations []string
}

// existing is the current kubeconfig.
type existing struct {
	found   kube.Found // its client certificate
	file    kube.File
	cluster kubeconfig.Cluster
	there   bool
	wrongCA bool // its copy of the CA is damaged, foreign or outdated
}

// look reads and examines the existing file.
func (a *GenKubeconfig) look(ctx context.Context, p engine.Probe, layout kube.Layout) (existing, error) {
	e, err := a.read(ctx, p, layout)
	if err != nil || e.found.Leaf() == nil {
		return e, err
	}
	for _, f := range kube.Examine(layout, kube.Inventory(layout, nil), nil) {
		if f.IsCopy() && f.Path == a.path() {
			e.wrongCA = !f.Sound()
		} else if isRefused(f) && f.Leaf().Equal(e.found.Leaf()) {
			e.found.Fault = f.Fault
		}
	}
	public, err := p.PublicKeys(ctx, e.found.KeyFile)
	if !certificate.HasKeyOf(public[e.found.KeyFile], e.found.Leaf()) {
		e.found.Fault = kube.OtherKey
	}
	return e, err
}

// isRefused reports whether the API server refuses a client certificate, but would accept a new one. Whether a
// subject has rights is left to renew-certs, which asks the API server.
func isRefused(f kube.Found) bool {
	isOtherNode := f.Fault == kube.OtherSubject && kube.IsKubeletClient(f.Name)
	return isOtherNode || f.Fault == kube.OtherSigner || f.Fault == kube.NotAccepted
}

func (a *GenKubeconfig) read(ctx context.Context, p engine.Probe, layout kube.Layout) (existing, error) {
	var e existing
	f, err := node.ReadFile(ctx, p, a.path())
	if err != nil || f == nil {
		return e, err
	}
	e.there, e.file, e.found.KeyFile = true, kube.File(*f), a.path()
	if layout.OwnContext(a.path()) != "" {
		e.file, _ = layout.File(a.path())
	}
	config, err := kubeconfig.ParseKubeconfig(e.file.Data)
	if err != nil {
		e.found.Reason = err.Error()
		return e, nil // it is replaced
	}
	cluster, user, err := config.Current()
	if err != nil {
		e.found.Reason = err.Error()
		return e, nil
	}
	e.cluster = cluster
	data := user.CertData
	for _, n := range config.FileRefs(a.path()) {
		if n.Key() {
			e.found.KeyFile = n.Path
		}
		if !n.Certificate() {
			continue
		}
		files, err := p.ReadFiles(ctx, n.Path)
		if err != nil || len(files) == 0 || files[0].Err != "" {
			e.found.Reason = "no certificate file " + n.Path
			return e, err
		}
		data = files[0].Data
		if a.Name == kubelet {
			e.found.Kind = kube.KindPEM // the kubelet rotates it
		}
	}
	if e.found.Chain, err = certificate.ParseChain(data); err != nil {
		e.found.Reason = err.Error()
	}
	return e, nil
}

// want returns the subject for the new certificate: from the step's arguments, or else the
// existing certificate, or else kubeadm's default.
func (a *GenKubeconfig) want(e existing, layout kube.Layout, v kube.Version) (identity, error) {
	id := identity{name: a.ClientName, organizations: a.Organizations}
	if leaf := e.found.Leaf(); leaf != nil && a.ClientName == "" {
		id.name = leaf.Subject.CommonName
		if a.Organizations == nil {
			id.organizations = leaf.Subject.Organization
		}
	}
	row, known := kube.IssuedConf(a.Name)
	k := identity{row.User, row.Groups(v)}
	if a.Name == kubelet {
		if layout.Node.Name == "" && id.name == "" {
			return id, errors.New("cannot tell the node's name from any certificate on this host; set client_name: system:node:NAME")
		}
		k, known = identity{"system:node:" + layout.Node.Name, []string{"system:nodes"}}, true
	}
	if !known {
		return id, nil
	}
	if id.name == "" {
		id = k
	}
	if a.Name == kubelet && a.ClientName == "" && layout.Node.Name != "" {
		id = k
	}
	return id, nil
}

// Check implements engine.Action.
func (a *GenKubeconfig) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	a.workspace = a.workspace.At(a.Stash, a.Scratch, "")
	layout, now, err := node.SurveyNow(ctx, p)
	if err != nil {
		return engine.Result{}, err
	}
	e, err := a.look(ctx, p, layout)
	if err != nil {
		return engine.Result{}, err
	}
	problem := a.problem(e, layout, now)
	a.onlyCA = problem == "" && e.wrongCA
	switch {
	case a.onlyCA:
		return engine.Result{Changes: []engine.Change{{Subject: a.path(), Path: a.path(), From: display.Message("has a wrong copy of the CA"), To: "as in ca.crt", Cost: node.KeepsAPI(renewalTakes)}}}, nil
	case problem != "" && !a.possible(e, layout, now) && !a.findSignerElsewhere(ctx, p, e, layout):
		what := display.Message("%s needs a new certificate, but the key of the CA is not on this host", a.path())
		if a.Name == kubelet && e.found.Sound() && e.found.State(now, 0) == kube.OK { // it still works
			return engine.Result{Findings: []engine.Finding{engine.NewFinding(what, advice.Run(advice.Renew))}}, nil
		}
		return engine.Result{}, display.Errorf("%s (%s); have one signed by the CA, or restore the file from a backup", what, problem)
	case problem != "":
		if err := a.foresee(ctx, p, e, layout, now); err != nil {
			return engine.Result{}, err
		}
		return engine.Result{Changes: []engine.Change{{Subject: a.path(), Path: a.path(), From: problem, To: "a new certificate", Before: e.found.Evidence(),
			Why: a.why(e, now), Cost: node.KeepsAPI(renewalTakes)}}}, nil
	case a.made:
		done := engine.Change{Subject: a.path(), Path: a.path(), To: e.found.Expiry(), After: e.found.Evidence()}
		return engine.Result{Done: []engine.Change{done}, Findings: a.findings}, nil
	}
	return engine.Result{}, nil
}

// possible reports whether the file can get a good certificate on this host, or will get one from an
// earlier step of a plan.
func (a *GenKubeconfig) possible(e existing, layout kube.Layout, now time.Time) bool {
	found := kube.Inventory(layout, nil)
	return !slices.Contains(layout.ExternalCAs, "ca") || e.file.Pending ||
		a.rotates() && (kube.Find(found, "kubelet-client").Pending || layout.Kubelet.Embedded && a.rotated(layout, found, now))
}

// findSignerElsewhere reports whether the certificate is lost or damaged, and another master can sign a new one.
func (a *GenKubeconfig) findSignerElsewhere(ctx context.Context, p engine.Probe, e existing, layout kube.Layout) (found bool) {
	isDamaged := e.found.Leaf() == nil || e.found.Fault != ""
	if a.Name != kubelet || layout.Worker || !isDamaged {
		return false
	}
	a.elsewhere, found = issue.SignerElsewhere(ctx, p, kube.Find(kube.Inventory(layout, nil), "ca"))
	return found
}

// foresee returns the errors that generating the file would have, so that a plan has them too.
func (a *GenKubeconfig) foresee(ctx context.Context, p engine.Probe, e existing, layout kube.Layout, now time.Time) error {
	found := kube.Inventory(layout, nil)
	ca := kube.Find(found, "ca")
	if slices.Contains(layout.ExternalCAs, "ca") || ca.Pending || a.rotates() && layout.Kubelet.Embedded && a.rotated(layout, found, now) {
		return nil // it is not generated, or with another CA
	}
	if state := ca.State(now, 0); state != kube.OK {
		return fmt.Errorf("CA ca cannot sign a certificate for %s: %s is %s", a.path(), ca.Path, state)
	}
	version, err := a.version(ctx, p, layout)
	if err == nil {
		_, err = a.want(e, layout, version)
	}
	if err == nil && a.server(layout, e) == "" {
		err = display.Errorf("no file on this host has the address of the API server for %s; set server", a.path())
	}
	if err == nil && a.Signer != byCertbook && version.Has(kube.KubeconfigConfig) {
		_, err = a.configuration(ctx, p, layout, version)
	}
	return err
}

// why returns the reason for a new file, if it is the time that its certificate has left.
func (a *GenKubeconfig) why(e existing, now time.Time) string {
	if !e.there || e.found.Leaf() == nil {
		return ""
	}
	return e.found.State(now, a.Before.Std()).Why(a.Before.Std())
}

// problem says why the existing file must be replaced, or "".
func (a *GenKubeconfig) problem(e existing, layout kube.Layout, now time.Time) string {
	switch s := e.found.State(now, a.Before.Std()); {
	case !e.there:
		return "missing"
	case s != kube.OK:
		if e.found.Leaf() == nil {
			return "unreadable: " + e.found.Reason
		}
		_, notAfter := e.found.Validity()
		return fmt.Sprintf("%s (%s)", s, kube.TimeLeft(now, notAfter))
	case e.found.Fault != "":
		return damageOf(e.found)
	case a.ClientName != "" && e.found.Leaf().Subject.CommonName != a.ClientName:
		return "for " + e.found.Leaf().Subject.CommonName
	case a.rotates() && layout.Kubelet.Embedded && a.path() == layout.Kubelet.Kubeconfig &&
		(!slices.Contains(layout.ExternalCAs, "ca") || a.rotated(layout, kube.Inventory(layout, nil), now)):
		return layout.Kubelet.NotRotated()
	case a.Force && !a.made:
		return "good"
	}
	return ""
}

// Apply implements engine.Applier.
func (a *GenKubeconfig) Apply(ctx context.Context, h engine.Host) error {
	a.files.Dir = a.workspace.Replaced()
	layout, err := node.Survey(ctx, h)
	if err != nil {
		return err
	}
	e, err := a.look(ctx, h, layout)
	if err != nil {
		return err
	}
	a.old = e.found
	err = a.renew(ctx, h, layout, e)
	a.made = err == nil
	return err
}

// renew does the least that helps: it replaces the copy of the CA, makes kubelet.conf refer to an
// existing valid certificate, or generates a new one.
func (a *GenKubeconfig) renew(ctx context.Context, h engine.Host, layout kube.Layout, e existing) error {
	if a.onlyCA {
		if done, err := a.replaceCA(ctx, h, layout, e); done || err != nil {
			return err
		}
	}
	if e.wrongCA && !e.cluster.HasCA {
		e.file.Data = nil // it lacks a line, so its text cannot be kept
	}
	if a.rotates() {
		if done, err := a.repoint(ctx, h, layout, e); done || err != nil {
			return err
		}
	}
	version, err := a.version(ctx, h, layout)
	if err != nil {
		return err
	}
	id, err := a.want(e, layout, version)
	if err != nil {
		return err
	}
	now, err := h.Now(ctx)
	if err != nil {
		return err
	}
	return a.generate(ctx, h, basis{layout: layout, version: version, now: now}, e, id)
}

// Revert implements engine.Reverter.
func (a *GenKubeconfig) Revert(ctx context.Context, h engine.Host) error {
	now, err := h.Now(ctx)
	if err != nil {
		return err
	}
	if a.made && a.old.State(now, 0) == kube.Expired {
		return replaced.NotRestored([]string{a.path()})
	}
	if a.link != "" {
		if _, err := h.Exec(ctx, engine.Script("restore the link", relinkScript, h.Path(path.Join(a.workspace.Replaced(), a.link)), h.Path(a.link))); err != nil {
			return fmt.Errorf("%s: %w", a.link, err)
		}
	}
	return a.files.Revert(ctx, h)
}
