package othercerts

import (
	"bytes"
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/controller"
	"certbook/actions/internal/hostio/csr"
	"certbook/actions/internal/hostio/issue"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// requestsDir is where a host keeps its requests and their keys, as for request-certs.
const requestsDir = engine.LockDir + "/requests"

// exchange is the requests of a host for external CAs, and the answers to them.
type exchange struct {
	dir controller.Exchange

	unsent   []kube.Found             // These have no request yet.
	answered map[string]issue.Request // These can be installed. The key is the certificate's path.
	findings []engine.Finding         // These wait for their CA.
}

// asTarget returns the certificate under the name of its request.
func (c *Certificate) asTarget() kube.Found {
	target := c.Found
	target.Name = c.entry.id()
	return target
}

// readExchange finds out how far the requests for some certificates are. It leaves out those that are not
// external, or not due.
func readExchange(ctx context.Context, p engine.Probe, dir string, certs []*Certificate, look Look) (exchange, error) {
	x := exchange{dir: controller.Exchange(dir), answered: map[string]issue.Request{}}
	certs = slices.DeleteFunc(slices.Clone(certs), func(c *Certificate) bool {
		return !c.entry.External || c.Problem != nil || c.StateAt(look.Now, look.Before) == kube.OK
	})
	if len(certs) == 0 {
		return x, nil
	}
	var targets []kube.Found
	for _, c := range certs {
		targets = append(targets, c.asTarget())
	}
	requests, err := csr.ReadRequests(ctx, p, requestsDir, targets)
	if err != nil {
		return x, err
	}
	answers, err := csr.ReadAnswers(dir)
	if err != nil {
		return x, err
	}
	for i, target := range targets {
		sent, err := x.dir.Read(target.Name, ".csr")
		if err != nil {
			return x, err
		}
		if requests.Problem(target) != "" || !bytes.Equal(sent, requests.Files[target.Name]) {
			x.unsent = append(x.unsent, target)
		} else {
			x.takeAnswer(certs[i], answers, requests.Public[target.Name], look.Now)
		}
	}
	return x, nil
}

// takeAnswer adds the first answer that is as requested, or else a finding. key is that of the request.
func (x *exchange) takeAnswer(c *Certificate, answers csr.Answers, key []byte, now time.Time) {
	name := c.entry.id()
	var wrong []string
	signed, err := answers.To(name, key)
	if err != nil {
		wrong = append(wrong, err.Error())
	}
	for _, answer := range signed {
		request := c.request()
		request.CAs = c.ca.bundle
		if kube.Leads(answer.Certs, c.ca.bundle) { // An intermediate CA in the answer may have signed it.
			request.CAs = slices.Concat(c.ca.bundle, answer.Certs[1:])
		} else if chain := slices.Concat(answer.Certs[:1], c.Chain[1:]); kube.Leads(chain, c.ca.bundle) {
			request.CAs = slices.Concat(c.ca.bundle, c.Chain[1:])
		}
		findings := request.Judge(answer.Certs[0], key, now)
		if !kube.HasFatal(findings) {
			request.Issuer = &issue.External{Chain: answer.Certs, KeyFile: path.Join(requestsDir, name+".key")}
			x.answered[c.Path] = request
			return
		}
		wrong = append(wrong, answer.Path+": "+kube.Explain(findings))
	}
	what := display.Message("%s %s, and must be signed elsewhere", c.Path, c.Expiry())
	if len(wrong) > 0 {
		what = display.Message("the answer for %s is not installed: %s", c.Path, strings.Join(wrong, "; "))
	}
	x.findings = append(x.findings, engine.Finding{
		What: what,
		Cure: display.Message("sign %s, save the certificate as %s, and run again", x.dir.File(name, ".csr"), x.dir.File(name, ".crt")),
	})
}

// changes describes the requests that are yet to be made.
func (x exchange) changes() (list []engine.Change) {
	for _, target := range x.unsent {
		file := x.dir.File(target.Name, ".csr")
		list = append(list, engine.Change{
			Subject: target.Path, From: target.Expiry(), To: "requested", Controller: file,
			Why: display.Message("an external CA must sign %s", file), Warnings: warnOfUnrequestedNames(target),
		})
	}
	return list
}

// send makes those requests.
func (x exchange) send(ctx context.Context, h engine.Host) error {
	_, err := csr.Send(ctx, h, requestsDir, x.dir, x.unsent)
	return err
}

// requestOthers writes the signing requests. This changes nothing that is in use, so a playbook can do it
// for all hosts before it drains the first.
type requestOthers struct {
	List
	Before   schema.Duration `yaml:"before" default:"30d" doc:"request certificates that expire within this time"`
	Exchange string          `yaml:"exchange" default:"certbook-requests/${host.name}" doc:"the directory on the controller for CSRs and signed certificates"`
}

// RequestSpec describes the action request-other-certs.
func RequestSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &requestOthers{} },
		Effect:  engine.Prepares,
		Verb:    "request",
		Object:  "certificate",
		Scope:   engine.ScopeSiteService,
		Summary: "create CSRs for your own certificates that have an external CA",
		Doc: `Does for entries with external what request-certs does for kubeadm's certificates.
renew-other-certs installs the signed certificates, and also creates the requests if
this step has not.`,
		Example: `- id: requests
  action: request-other-certs
  with:
    certificates:
      - {file: /etc/haproxy/tls.pem, external: true}`,
	}
}

var (
	_ engine.Applier   = (*requestOthers)(nil)
	_ engine.Validator = (*requestOthers)(nil)
)

func (a *requestOthers) read(ctx context.Context, p engine.Probe) (exchange, error) {
	external := a.List
	external.Certificates = slices.DeleteFunc(a.entries(), func(e Entry) bool { return !e.External })
	if len(external.Certificates) == 0 {
		return exchange{}, nil
	}
	now, err := p.Now(ctx)
	if err != nil {
		return exchange{}, err
	}
	look := Look{Now: now, Before: a.Before.Std(), CAs: true}
	certs, err := external.Examine(ctx, p, look)
	if err != nil {
		return exchange{}, err
	}
	return readExchange(ctx, p, a.Exchange, certs, look)
}

// Check implements engine.Action.
func (a *requestOthers) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	x, err := a.read(ctx, p)
	changes := x.changes()
	return engine.Result{Changes: changes, Findings: x.findings, Warnings: warningsOf(changes)}, err
}

// Apply implements engine.Applier.
func (a *requestOthers) Apply(ctx context.Context, h engine.Host) error {
	x, err := a.read(ctx, h)
	if err != nil {
		return err
	}
	return x.send(ctx, h)
}
