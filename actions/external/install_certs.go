package external

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/controller"
	"certbook/actions/internal/csr"
	"certbook/actions/internal/issue"
	"certbook/actions/kube"
	"certbook/actions/kube/catalog"
	"certbook/actions/node"
	"certbook/actions/renew"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// installCerts installs certificates that were signed elsewhere.
type installCerts struct {
	From    string          `yaml:"from" required:"true" examples:"[\"requests/${host.name}\"]" doc:"the directory on the controller with NAME.crt, as for request-certs"`
	Before  schema.Duration `yaml:"before" default:"30d" doc:"replace certificates that expire within this time"`
	Names   []string        `yaml:"names" examples:"[[apiserver, front-proxy-client]]" doc:"only these certificates; all by default, or with [all]"`
	Force   bool            `yaml:"force" doc:"also replace certificates that are not due"`
	Dir     string          `yaml:"dir" default:"/var/lib/certbook/requests" doc:"the key directory on the host, as for request-certs"`
	Partly  bool            `yaml:"partly" doc:"install those that are signed, and report the others instead of failing"`
	Missing string          `yaml:"missing" default:"fail" enum:"fail|skip|generate" doc:"skip ignores missing files that no component reads; any other missing file fails the step"`

	targets   []kube.Found          // the certificates to replace, as Check found them
	signed    map[string]csr.Answer // the new certificate of each, as judge accepted it
	requests  []issue.Request       // their replacements
	findings  []engine.Finding      // for those that are not signed yet, and for copies that Apply has left
	awaited   string                // the file on the controller for a certificate that is not signed yet
	files     issue.Files
	applied   bool
	workspace engine.Workspace
	operator  renew.Operator
}

// installation is what installCerts did.
type installation struct {
	Installed []string `expr:"installed" doc:"names of the certificates that were installed and verified" json:"installed"`
}

// InstallCertsSpec describes the action install-certs.
func InstallCertsSpec(operator renew.Operator) engine.Spec {
	return engine.Spec{
		New:     func(w engine.Workspace) engine.Action { return &installCerts{workspace: w, operator: operator} },
		Outputs: installation{},
		Verb:    "install",
		Object:  "certificate",
		Summary: "install certificates that were signed elsewhere",
		Doc: `Takes the certificate that matches the key that request-certs created on the host.
Its file in from can have any name, and be PEM, DER, base64 or PKCS#7, with a chain
in any order. If a CSR is still unsigned, unmatched files are listed.

Every certificate is checked before anything is replaced: it must have a new serial
number, a later expiry, the same subject, SANs, usages and key type as the old one,
match the new key on this host, and be signed by the CA on disk. If any check fails,
it is reported and nothing is installed.

Keys and certificates then replace the old ones together; kubeconfigs are updated
on the host. The replaced files are saved for a rollback. Keys and requests stay
in dir until the next request replaces them.`,
		Example: `- id: install
  action: install-certs
  with: {from: "requests/${host.name}"}`,

		Outdates: true,
	}
}

var (
	_ engine.Restorer       = (*installCerts)(nil)
	_ engine.Reverter       = (*installCerts)(nil)
	_ engine.ControllerUser = (*installCerts)(nil)
)

// ControllerPaths implements engine.ControllerUser.
func (a *installCerts) ControllerPaths() []*string { return []*string{&a.From} }

// Check implements engine.Action. Before Apply, it finds and checks the certificates to
// install; after Apply, it verifies the installed ones.
func (a *installCerts) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	if a.applied {
		return a.prove(ctx, p)
	}
	targets, err := elsewhere(ctx, p, a.Before.Std(), a.Names, a.Force, a.Missing)
	if err != nil {
		return engine.Result{}, err
	}
	if a.Partly {
		if targets, err = a.onlySigned(ctx, p, targets); err != nil {
			return engine.Result{}, err
		}
	}
	a.targets = targets
	if err := a.judge(ctx, p); err != nil {
		return engine.Result{Controller: a.awaited}, err // A plan knows whether an earlier step would write that file.
	}
	now, err := p.Now(ctx)
	if err != nil {
		return engine.Result{}, err
	}
	res := engine.Result{Outputs: installation{}, Findings: a.findings}
	if res.Warnings, err = a.checkIssuers(ctx); err != nil {
		return res, err
	}
	for _, t := range targets {
		_, notAfter := t.Validity()
		state := t.State(now, a.Before.Std())
		why := state.Why(a.Before.Std())
		if state == kube.OK && a.Force {
			why = display.Message("forced")
		}
		res.Changes = append(res.Changes, engine.Change{Subject: t.Name, Path: t.Path, Also: issue.KeyFile(t), Before: t.Evidence(), Why: why, Cost: node.ReplacementCost(t, now, 100*time.Millisecond),
			From: fmt.Sprintf("%s (%s)", state, kube.TimeLeft(now, notAfter)), To: "as in " + a.signed[t.Name].Path})
	}
	return res, nil
}

// checkIssuers applies the rule for a change of the issuer to the answers of the cluster's own CA, which sign-certs makes
// without a person. If the owner of an external CA answers with another one of its CAs, that is its own decision.
func (a *installCerts) checkIssuers(ctx context.Context) (warnings []string, err error) {
	for _, r := range a.requests {
		ca, answer := r.CAs[:min(len(r.CAs), 1)], a.signed[r.Name].Certs
		if !kube.Leads(answer[:1], ca) || kube.Leads(r.Chain, ca) {
			continue
		}
		ofRequest, err := a.operator.CheckIssuer(ctx, r.Found, ca, a.Force)
		if err != nil {
			return nil, err
		}
		warnings = append(warnings, ofRequest...)
	}
	return warnings, nil
}

// onlySigned returns the certificates whose request has been signed, and notes the others.
func (a *installCerts) onlySigned(ctx context.Context, p engine.Probe, targets []kube.Found) (ready []kube.Found, err error) {
	res, err := (&requestCerts{To: a.From, Before: a.Before, Names: a.Names, Force: a.Force, Dir: a.Dir, Missing: a.Missing}).Check(ctx, p)
	if err != nil {
		return nil, err
	}
	requests, _ := res.Outputs.(requestOutputs)
	exchange := controller.Exchange(a.From)
	a.findings = nil
	for _, t := range targets {
		if slices.Contains(requests.Requested, t.Name) && !slices.Contains(requests.Unsigned, t.Name) {
			ready = append(ready, t)
			continue
		}
		cure := display.Message("sign %s with the CA %s, save the certificate as %s, and run again",
			exchange.File(t.Name, ".csr"), t.CA, exchange.File(t.Name, ".crt"))
		if t.Name == catalog.APIToEtcd {
			cure = display.Message("%s; for an external etcd, the playbook external-etcd does this; "+
				"for that of Kubespray or KubeKey, use the playbook systemd-etcd", cure)
		}
		a.findings = append(a.findings, engine.Finding{
			What: display.Message("%s %s, and must be signed elsewhere", t.Name, t.Expiry()),
			Cure: cure,
		})
	}
	return ready, nil
}

// judge checks that every certificate was signed, and as requested.
func (a *installCerts) judge(ctx context.Context, p engine.Probe) error {
	if len(a.targets) == 0 {
		return nil
	}
	layout, now, err := node.SurveyNow(ctx, p)
	if err != nil {
		return err
	}
	have, err := csr.ReadRequests(ctx, p, a.Dir, a.targets)
	if err != nil {
		return err
	}
	found := kube.Inventory(layout, nil)
	returned, err := csr.ReadAnswers(a.From)
	if err != nil {
		return err
	}
	a.signed, a.requests = map[string]csr.Answer{}, nil
	var problems, absent []string
	for _, t := range a.targets {
		signed, err := returned.To(t.Name, have.Public[t.Name])
		switch {
		case err != nil:
			problems = append(problems, fmt.Sprintf("%s: %v", t.Name, err))
			continue
		case len(signed) == 0:
			absent = append(absent, t.Name+".crt")
			a.awaited = controller.Abs(controller.Exchange(a.From).File(t.Name, ".crt"))
			continue
		}
		file, _ := layout.File(t.Path)
		request := issue.Request{
			Found:      t,
			Want:       t.Leaf(),
			Previous:   t.Leaf(),
			CAs:        kube.ChainOf(found, t.CA),
			Kubeconfig: issue.Kubeconfig{Old: file},
		}
		if !request.CanKeepText() {
			problems = append(problems, fmt.Sprintf("%s: %v", t.Path, issue.ErrFormat))
		}
		var wrong []string // a CA may have been asked again after a wrong certificate
		for _, s := range signed {
			findings := request.Judge(s.Certs[0], have.Public[t.Name], now)
			if !kube.HasFatal(findings) {
				request.Issuer = &issue.External{Chain: s.Certs, KeyFile: path.Join(a.Dir, t.Name+".key")}
				a.requests = append(a.requests, request)
				a.signed[t.Name], wrong = s, nil
				break
			}
			wrong = append(wrong, fmt.Sprintf("%s: %s", s.Path, kube.Explain(findings)))
		}
		problems = append(problems, wrong...)
	}
	if len(absent) > 0 {
		problems = append(problems, returned.Unused(nil)...)
		problems = append(problems, display.Message("not signed yet: %s; sign the requests in %s, save the certificates next to them, and run again", strings.Join(absent, ", "), a.From))
	}
	if len(problems) > 0 {
		return fmt.Errorf("%s", strings.Join(problems, "; "))
	}
	return nil
}

// Apply implements engine.Applier.
func (a *installCerts) Apply(ctx context.Context, h engine.Host) error {
	a.files.Dir = a.workspace.Replaced()
	if err := a.judge(ctx, h); err != nil {
		return err
	}
	result, err := issue.Replace(ctx, h, issue.Job{Workspace: a.workspace, Files: &a.files, Requests: a.requests})
	a.findings = append(a.findings, result.Findings...)
	a.applied = err == nil
	return err
}

// prove checks the certificates on disk against the previous ones.
func (a *installCerts) prove(ctx context.Context, p engine.Probe) (engine.Result, error) {
	out := installation{}
	res := engine.Result{Findings: a.findings}
	list, err := renew.JudgeAll(ctx, p, a.targets, "a proven certificate")
	if err != nil {
		return res, err
	}
	for _, j := range renew.SortOut(list, &res) {
		out.Installed = append(out.Installed, j.Name)
	}
	res.Outputs = out
	return res, nil
}

// Revert implements engine.Reverter.
func (a *installCerts) Revert(ctx context.Context, h engine.Host) error {
	return a.files.Revert(ctx, h)
}
