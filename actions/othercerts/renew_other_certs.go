package othercerts

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/issue"
	"certbook/actions/internal/signer"
	"certbook/actions/kube"
	"certbook/actions/kube/pki"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// renewOthers replaces the listed certificates that are due, reloads their services, and proves the result.
type renewOthers struct {
	List
	Before   schema.Duration `yaml:"before" default:"30d" doc:"renew certificates that expire within this time"`
	Force    bool            `yaml:"force" doc:"also renew certificates that are not due, unless their CA is external"`
	Validity schema.Lifetime `yaml:"validity" examples:"[365d]" doc:"default validity of new certificates; 0 keeps the old validity"`
	Exchange string          `yaml:"exchange" default:"certbook-requests/${host.name}" doc:"the directory on the controller for external CSRs and signed certificates"`
	Reload   bool            `yaml:"reload" default:"true" doc:"if false, leave reloading to a later reload-other-certs step"`
	Wait     schema.Duration `yaml:"wait" default:"1m" waits:"100" doc:"how long to wait for a service to serve its new certificate"`

	Rotations []pki.Rotation `yaml:"rotations" examples:"[[{name: ca, from: m1}]]" doc:"the rotations output of plan-rotation; if set, expiry dates trigger no renewal"`
	Stage     string         `yaml:"stage" default:"sign" enum:"trust|sign|drop" doc:"the stage of these rotations"`

	reloader reloadOthers
	renewed  []string         // the paths that Apply has replaced
	done     []engine.Change  // of Apply
	findings []engine.Finding // of Apply
	warnings []string         // about what Apply has replaced or requested
	follows  bool             // The old files are back, and only the services have to follow.
	issue.Reversible
	workspace engine.Workspace
}

// renewal is what renewOthers has done.
type renewal struct {
	Renewed []string `expr:"renewed" examples:"[[/etc/haproxy/tls.pem]]" doc:"the certificate files that were replaced" json:"renewed"`
}

// RenewSpec describes the action renew-other-certs.
func RenewSpec() engine.Spec {
	return engine.Spec{
		New: func(w engine.Workspace) engine.Action {
			return &renewOthers{workspace: w, Reversible: issue.NewReversible(w)}
		},
		Outputs:  renewal{},
		Outdates: true,
		Verb:     "renew",
		Object:   "certificate",
		Scope:    engine.ScopeSiteService,
		Role:     engine.RoleRenewsDue,
		Summary:  "renew your own services' certificates, then reload and verify the services",
		Doc: `Each certificate that is due usually gets a new key, which stays on its host. It keeps
its subject, SANs, extensions and chain, and its files keep their owner, mode and links.
The CA signs on the host that has its key. For an external CA the step writes a CSR, and
installs the certificate on a later run. The old files are saved for a rollback.

The key is kept if an unlisted certificate beside it uses that key; that certificate is
a finding. The key is also kept if its directory is too large to search. The new CA of a
rotation signs no kept key.

Then each unit or container is reloaded once, and its port must serve the new
certificate. After a rollback it is reloaded again.

A certificate that cannot be renewed is a finding, and does not hold up the others.
This happens if its key does not match, its CA has not signed it, an extension cannot
be kept, or its port does not answer. For a host outside the control plane, a cluster
CA does not sign API server SANs or Kubernetes users and groups, unless the entry
allows it.`,
		Example: `- id: haproxy
  action: renew-other-certs
  with:
    certificates:
      - file: /etc/haproxy/tls.pem
        ca: /etc/site-ca/ca.crt
        ca_host: m1
        reload: haproxy
        port: 8443`,
	}
}

var (
	_ engine.Follower       = (*renewOthers)(nil)
	_ engine.Restarter      = (*renewOthers)(nil)
	_ engine.Restorer       = (*renewOthers)(nil)
	_ engine.Reverter       = (*renewOthers)(nil)
	_ engine.Validator      = (*renewOthers)(nil)
	_ engine.StartChecker   = (*renewOthers)(nil)
	_ engine.ControllerUser = (*renewOthers)(nil)
)

// work is what a renewal has to do on a host.
type work struct {
	policy   policy
	due      []*Certificate
	copies   []*Certificate // those whose ca_copy must change, one for each file
	exchange exchange
	findings []engine.Finding
	warnings []string
}

// findWork reads the host, and lets the policy choose the certificates to replace.
func (a *renewOthers) findWork(ctx context.Context, p engine.Probe) (w work, err error) {
	if a.follows || len(a.entries()) == 0 {
		return w, nil
	}
	now, err := p.Now(ctx)
	if err != nil {
		return w, err
	}
	look := Look{Now: now, Before: a.Before.Std(), CAs: true, Ports: true, rotations: a.Rotations, stage: a.Stage, force: a.Force}
	certs, err := a.Examine(ctx, p, look)
	if err != nil {
		return w, err
	}
	isRenewed := func(c *Certificate) bool { return slices.Contains(a.renewed, c.Path) }
	expiry := byExpiry{now: now, before: look.Before, force: a.Force, validity: a.Validity.Std()}
	if len(a.Rotations) > 0 { // An external CA takes no part in a rotation.
		w.policy = byRotation{renewal: expiry}
	} else {
		w.policy = expiry
		if w.exchange, err = readExchange(ctx, p, a.Exchange, slices.DeleteFunc(slices.Clone(certs), isRenewed), certs, look); err != nil {
			return w, err
		}
	}
	w.findings = w.exchange.findings
	for _, c := range certs {
		if c.Problem != nil {
			w.findings = append(w.findings, *c.Problem)
			continue
		}
		_, isAnswered := w.exchange.answered[c.Path]
		canBeSigned := !c.entry.External || isAnswered
		if canBeSigned && !isRenewed(c) && w.policy.why(c) != "" {
			w.due = append(w.due, c)
		}
		if a.Force && c.entry.External && c.StateAt(now, look.Before) == kube.OK && !isRenewed(c) {
			w.warnings = append(w.warnings, display.Message("force does not apply to %s, because the key of the CA is not on this host; "+
				"an external CA is only asked for certificates that are due", c.Path))
		}
		if c.copyDiffers && !slices.ContainsFunc(w.copies, func(other *Certificate) bool { return other.copy.Path == c.copy.Path }) {
			w.copies = append(w.copies, c)
		}
	}
	for _, c := range w.due {
		if c.entry.External || c.rotation != nil { // readExchange or Examine has found its neighbors.
			continue
		}
		if err := c.findNeighbors(ctx, p, certs); err != nil {
			return w, err
		}
	}
	return w, nil
}

// keepsKey reports whether a due certificate is renewed with its old key.
func (w work) keepsKey(c *Certificate) bool {
	if request, isAnswered := w.exchange.answered[c.Path]; isAnswered {
		return request.KeepsKey
	}
	return c.neighbors.mayUseKey
}

// leftBehind returns the findings about the unlisted certificates that have the key of a due one.
func (w work) leftBehind() (findings []engine.Finding) {
	for _, c := range w.due {
		findings = append(findings, c.reportNeighbors(w.keepsKey(c))...)
	}
	return findings
}

// takes is about how long it takes to create a key and to sign a certificate.
const takes = 400 * time.Millisecond

// changes describes the work for a plan.
func (w work) changes() (list []engine.Change) {
	for _, c := range w.due {
		change := engine.Change{
			Subject: c.Name, Path: c.Path,
			From: c.Expiry(), To: "renewed", Why: w.policy.why(c), Before: c.Evidence(), Cost: node.KeepsAPI(takes),
		}
		if w.keepsKey(c) {
			change.Warnings = c.warnOfUnsearched()
		} else {
			change.Also = issue.KeyFile(c.Found)
		}
		if answer, isExternal := w.exchange.answered[c.Path].Issuer.(*issue.External); isExternal {
			change.Warnings = append(change.Warnings, c.warnOfLosses(answer.Chain[0])...)
		}
		list = append(list, change)
	}
	for _, c := range w.copies {
		list = append(list, engine.Change{
			Subject: c.copy.Path, Path: c.copy.Path, From: display.Message("an outdated copy of the CA"), To: "updated", Cost: node.KeepsAPI(0),
		})
	}
	for _, change := range w.exchange.changes() { // The verb of this action must not say that the certificate is renewed.
		change.Subject = display.Message("the signing request for %s", change.Subject)
		list = append(list, change)
	}
	return list
}

// warningsOf returns the warnings of some changes.
func warningsOf(changes []engine.Change) (warnings []string) {
	for _, change := range changes {
		warnings = append(warnings, change.Warnings...)
	}
	return warnings
}

// MayRestart implements engine.Restarter.
func (a *renewOthers) MayRestart() []string { return a.restartedServices() }

// ControllerPaths implements engine.ControllerUser.
func (a *renewOthers) ControllerPaths() []*string { return []*string{&a.Exchange} }

// Check implements engine.Action.
func (a *renewOthers) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	a.reloader.List, a.reloader.Wait = a.List, a.Wait
	w, err := a.findWork(ctx, p)
	if err != nil {
		return engine.Result{}, err
	}
	res := engine.Result{Changes: w.changes(), Done: a.done, Findings: slices.Concat(w.findings, w.leftBehind(), a.findings), Outputs: renewal{a.renewed}}
	res.Warnings = slices.Concat(a.reloader.warnings, a.warnings, w.warnings, warningsOf(res.Changes))
	if !a.Reload {
		return res, nil
	}
	reload, err := a.reloader.Check(ctx, p)
	res.Findings = append(res.Findings, reload.Findings...)
	for _, change := range reload.Changes {
		change.Subject = display.Message("the certificate in %s", change.Subject)
		res.Changes = append(res.Changes, change)
	}
	return res, err
}

// Apply implements engine.Applier.
func (a *renewOthers) Apply(ctx context.Context, h engine.Host) error {
	w, err := a.findWork(ctx, h)
	if err != nil {
		return err
	}
	a.warnings = append(a.warnings, warningsOf(w.changes())...)
	if err := w.exchange.send(ctx, h); err != nil {
		return err
	}
	if len(w.due)+len(w.copies) > 0 {
		if err := a.replace(ctx, h, w); err != nil {
			return err
		}
	}
	if a.Reload {
		if err := a.reloader.Apply(ctx, h); err != nil {
			return err
		}
	}
	reloadThemselves := slices.DeleteFunc(w.due, func(c *Certificate) bool { return c.entry.service().name != "" })
	ctx, cancel := context.WithTimeout(ctx, a.Wait.Std())
	defer cancel()
	return a.reloader.prove(ctx, h, reloadThemselves)
}

// replace installs the new certificates and copies together. Afterwards the due certificates are the new ones.
func (a *renewOthers) replace(ctx context.Context, h engine.Host, w work) error {
	job := issue.Job{Workspace: a.workspace, Files: &a.Files}
	for _, c := range w.due {
		request, answered := w.exchange.answered[c.Path]
		if !answered && c.ca.Cert == nil {
			return display.Errorf("%s: the new CA is not on the masters yet, or its key is lost; run rotate-files there first", c.Path)
		}
		if !answered {
			request = c.signedRequest(w.policy.dates(c))
		}
		job.Requests = append(job.Requests, request)
	}
	for _, c := range w.copies {
		job.Also = append(job.Also, issue.Text{Path: c.copy.Path, Data: c.newCopy})
	}
	if err := recordAll(ctx, h, slices.Concat(w.due, w.copies), func(*Certificate) string { return notLoaded }); err != nil {
		return err
	}
	result, err := issue.Replace(ctx, h, job)
	if err != nil {
		return err
	}
	a.findings = slices.Concat(a.findings, w.leftBehind(), result.Findings)
	for i, c := range w.due {
		fresh := result.New[i]
		a.done = append(a.done, engine.Change{
			Subject: c.Name, Path: c.Path, From: c.Expiry(), To: fresh.Expiry(), Before: c.Evidence(), After: fresh.Evidence(),
		})
		a.renewed = append(a.renewed, c.Path)
		c.Chain = fresh.Chain
	}
	for _, c := range w.copies {
		a.done = append(a.done, engine.Change{Subject: c.copy.Path, Path: c.copy.Path, To: "updated"})
	}
	a.done = append(a.done, engine.Change{Subject: "backup", To: "saved", Backup: a.workspace.Replaced()})
	return nil
}

// request asks for a certificate like this one, in the same files. It has no issuer yet.
func (c *Certificate) request() issue.Request {
	return issue.Request{
		Found:       c.Found,
		Want:        c.Leaf(),
		Previous:    c.Leaf(),
		OtherBlocks: otherBlocks(c.file.Data),
		Kubeconfig:  issue.Kubeconfig{Old: kube.File(c.file)},
	}
}

// signedRequest is request for a CA whose key a host has.
func (c *Certificate) signedRequest(dates pki.Dates) issue.Request {
	request := c.request()
	template := *c.Leaf()
	template.ExtraExtensions = copiedExtensions(c.Leaf())
	request.Issuer = &issue.Signer{CA: c.ca.CA, Dates: dates, Template: &template}
	request.KeepsKey = c.neighbors.mayUseKey
	request.CAs = []*x509.Certificate{c.ca.Cert}
	request.Algorithm, _ = signer.Algorithm(c.Leaf().RawSubjectPublicKeyInfo) // checkFiles has checked it.
	request.End = issue.EndsAsAsked
	request.Intermediates = c.newIssuers()
	return request
}

// newIssuers returns what follows the new certificate in its file. The result is never nil.
func (c *Certificate) newIssuers() []*x509.Certificate {
	issuers := []*x509.Certificate{}
	isServer := c.Kind != kube.KindKubeconfig && (c.entry.Port != 0 || slices.Contains(c.Leaf().ExtKeyUsage, x509.ExtKeyUsageServerAuth))
	hasOtherSigner := !kube.Leads(c.Chain[:1], []*x509.Certificate{c.ca.Cert})
	switch {
	case c.bridge != nil && isServer: // Clients that only know the old CA go on working until the drop.
		return append(issuers, c.bridge)
	case hasOtherSigner && len(c.Chain) > 1:
		return append(issuers, c.ca.Cert)
	}
	for _, old := range c.Chain[1:] {
		issuers = append(issuers, c.ca.current(old))
	}
	return issuers
}

// otherBlocks returns the PEM blocks of a file that are neither certificates nor belong to its key.
func otherBlocks(text []byte) (blocks []byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		isOfKey := strings.HasSuffix(block.Type, " KEY") || block.Type == "EC PARAMETERS"
		if block.Type != "CERTIFICATE" && !isOfKey {
			blocks = append(blocks, pem.EncodeToMemory(block)...)
		}
	}
	return blocks
}

// Follow implements engine.Follower.
func (a *renewOthers) Follow() {
	a.follows = true
	a.renewed, a.done, a.findings, a.warnings = nil, nil, nil, nil
	a.reloader.Follow()
}

// WillChange reports whether a renewal would sign one of the certificates, or reload a service if reloads is set.
// A certificate of an external CA counts if it is due.
func (o Others) WillChange(ctx context.Context, p engine.Probe, look Look, force, reloads bool) (bool, error) {
	look.CAs, look.Ports = true, true
	certs, err := List(o).Examine(ctx, p, look)
	return slices.ContainsFunc(certs, func(c *Certificate) bool {
		isForced := force && !c.entry.External
		isDue := c.StateAt(look.Now, look.Before) != kube.OK
		isReplaced := c.Problem == nil && (isDue || isForced || c.copyDiffers)
		isReloaded := reloads && c.whyReload(false) != "" // A renewal changes no CA.
		return isReplaced || isReloaded
	}), err
}
