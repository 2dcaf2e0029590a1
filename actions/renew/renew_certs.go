package renew

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/hostio/quorum"
	"certbook/actions/internal/hostio/signer"
	"certbook/actions/internal/model/pki"
	"certbook/actions/internal/steps/sans"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// RenewCerts renews the certificates of a control plane, with the host's kubeadm or without.
type RenewCerts struct {
	Before   schema.Duration `yaml:"before" default:"30d" doc:"renew certificates that expire within this time"`
	Names    []string        `yaml:"names" examples:"[[apiserver, front-proxy-client]]" doc:"only these certificates, by kubeadm's names; all if not set, or [all]"`
	Force    bool            `yaml:"force" doc:"also renew certificates that are not due"`
	Missing  string          `yaml:"missing" default:"fail" enum:"fail|skip|generate" doc:"what to do if a required certificate is missing"`
	External string          `yaml:"external" default:"fail" enum:"fail|skip" doc:"what to do if a certificate is due, but the key of its CA is not on this host"`
	Config   string          `yaml:"config" examples:"[/etc/kubernetes/kubeadm.yaml]" doc:"a kubeadm configuration file on the host; by default the cluster's, or one generated from the files on disk if the API cannot be reached"`

	Validity   schema.Duration `yaml:"validity" examples:"[1825d]" doc:"Certbook signs, for this long but never past the CA's expiry, and also renews what was issued for another time"`
	Signer     string          `yaml:"signer" default:"kubeadm" enum:"kubeadm|certbook" doc:"certbook needs only openssl on the host"`
	AddSANs    []string        `yaml:"add_sans" examples:"[[api.example, 192.0.2.7]]" doc:"names and addresses that apiserver must have"`
	RemoveSANs []string        `yaml:"remove_sans" examples:"[[old.example]]" doc:"those that it must not have"`

	lasts    time.Duration // validity of what Certbook signs
	version  kube.Version  // of kubeadm
	config   []byte        // see chooseConfig
	targets  []target      // the certificates to renew, as Check found them
	skipped  []Outcome     // the certificates that Check skipped
	files    issue.Files
	findings []engine.Finding // of Apply
	applied  bool
	fellBack bool

	hasVersion1CA bool                 // see isVersion1CA
	elsewhere     map[string]signer.CA // the CAs that sign on another master, by their names
	warnings      []string
	workspace     engine.Workspace

	// Deprecated: the workspace has the directories.
	Stash, Scratch string
}

// Renewal is what RenewCerts did.
type Renewal struct {
	Renewed  []string  `expr:"renewed" doc:"names of the certificates that were renewed and verified" json:"renewed"`
	Outcomes []Outcome `expr:"outcomes" doc:"one entry for each certificate that is not simply ok" json:"outcomes"`
	FellBack bool      `expr:"fell_back" doc:"whether the cluster's configuration could not be read, and one was generated from the files on disk" json:"fell_back"`
}

// Outcome is the result for one certificate.
type Outcome struct {
	Name   string `expr:"name" doc:"kubeadm's name" json:"name"`
	Result string `expr:"result" doc:"renewed, missing, external-ca, ca-ends-first or a finding such as validity-changed" json:"result"`
	Detail string `expr:"detail" doc:"one sentence" json:"detail"`
}

// RenewCertsSpec describes the action renew-certs.
func RenewCertsSpec() engine.Spec {
	return engine.Spec{
		New:     func(w engine.Workspace) engine.Action { return &RenewCerts{workspace: w} },
		Outputs: Renewal{},
		Verb:    "renew",
		Object:  "certificate",
		Role:    engine.RoleRenewsDue,
		Summary: "renew the certificates that are due or damaged, with the host's kubeadm",
		Doc: `kubeadm overwrites keys and certificates in place, the key first, and stops at
the first error, halfway through its list. Certbook therefore runs it on copies in
a temporary directory (kubeadm --rootfs). Each new certificate is checked before
anything is installed: it must have a new serial number, a later expiry, the same
subject, SANs, key usages and key algorithm as the old one, match its key, and be
signed by the CA on disk. Only then are the old files replaced, each atomically;
owner, mode, symbolic and hard links are preserved. The replaced files are saved
for a rollback.

The command depends on the version of the host's kubeadm: "alpha certs renew" up
to 1.19, "certs renew" from 1.20. (Later versions accept "alpha" but do nothing;
Certbook avoids that.) If kubeadm cannot read the cluster's configuration, it
would use defaults (RSA, one year, the default directory); Certbook then provides
a configuration generated from the certificates on disk.

A certificate is also issued again, whatever its dates are, if it is missing (see missing) or
damaged, is not signed by its CA, lacks its key or the host's address, or is in a
kubeconfig with a damaged, foreign or outdated copy of the CA. So is one whose peer
refuses its usages, key, signature or subject; it gets kubeadm's. It keeps its names. A
lost one gets the names in the host's files and the cluster's configuration, and
those of the certificate that is still served or was last replaced. What kubeadm
does not keep of a certificate made with another tool (country, unit, URIs, more
key usages, an odd type of key) is a warning, also in a plan.

If the key of its CA is on another master only, such a certificate is signed there,
and so is one that has expired.

A certificate that is not due keeps its dates when it is repaired or gets other
names, unless force or another validity is set. Certbook signs it with openssl.

CAs are never renewed. If the CA expires before the new certificate, there is a
warning. The step fails before anything is changed if the CA has expired, if its
key does not match, or if its file is damaged, even if nothing is due. It also
fails if the play would then wait for an etcd that has no quorum, because other
masters have expired too; the playbook recover is for that.`,
		Example: `- id: renew
  action: renew-certs
  with: {before: 30d}
  timeout: 5m`,

		Outdates: true,
	}
}

var (
	_ engine.Reverter  = (*RenewCerts)(nil)
	_ engine.Validator = (*RenewCerts)(nil)
)

// Validate implements engine.Validator.
func (a *RenewCerts) Validate() error {
	if !a.sans().Empty() && !kube.Among(a.Names, sans.Certificate) {
		return display.Errorf("add_sans and remove_sans change the certificate apiserver; add it to names")
	}
	return cmp.Or(a.sans().Validate(), checkValidity(a.Validity, a.Before))
}

func (a *RenewCerts) sans() sans.Change { return sans.Change{Add: a.AddSANs, Remove: a.RemoveSANs} }

// Check implements engine.Action. Before Apply, it finds the certificates to renew; after
// Apply, it verifies the renewed ones.
func (a *RenewCerts) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	a.workspace = a.workspace.At(a.Stash, a.Scratch, "")
	if a.applied {
		return a.prove(ctx, p)
	}
	layout, now, err := node.SurveyNow(ctx, p)
	if err != nil {
		return engine.Result{}, err
	}
	res, err := a.find(ctx, p, layout, now)
	if err != nil || len(res.Changes) == 0 {
		return res, err
	}
	return res, quorum.BeforeRenewal(ctx, p, layout, now)
}

// renewalTakes is how long kubeadm takes to renew the certificates of a master: see "What a
// renewal costs" in docs/development/lab.md.
const renewalTakes = 1200 * time.Millisecond

// find lists the certificates to renew, and fails if one cannot be renewed.
func (a *RenewCerts) find(ctx context.Context, p engine.Probe, layout kube.Layout, now time.Time) (engine.Result, error) {
	var res engine.Result
	found, problems, err := a.examine(ctx, p, layout, now, &res)
	if err != nil {
		return res, err
	}
	if res.Outputs = (Renewal{Outcomes: a.skipped}); len(problems) > 0 {
		return res, errors.New(strings.Join(problems, "; "))
	}
	if len(a.targets) == 0 {
		return res, nil
	}
	warnings, err := a.prepare(ctx, p, basis{layout: layout, now: now}, found)
	if err != nil {
		return res, err
	}
	res.Warnings = append(res.Warnings, warnings...)
	takes := renewalTakes / time.Duration(len(a.targets))
	if a.signs() {
		takes = signingTakes
	}
	if valid := cmp.Or(a.lasts, kube.RenewedFor(found)); valid <= a.Before.Std() {
		res.Findings = []engine.Finding{dueAgain(valid, a.Before)}
	}
	for _, t := range a.targets {
		_, notAfter := t.Validity()
		state := t.State(now, a.Before.Std())
		from, why := fmt.Sprintf("%s (%s)", state, kube.TimeLeft(now, notAfter)), cmp.Or(t.asked, state.Why(a.Before.Std()), display.Message("forced"))
		if t.damage != "" {
			from, why = t.damage, ""
		}
		res.Changes = append(res.Changes, engine.Change{Subject: t.Name, Path: t.Path, Before: t.Evidence(), From: from, To: "renewed", Why: why,
			Cost: node.ReplacementCost(t.Found, now, takes)})
	}
	return res, nil
}

// examine sorts the certificates into targets, skipped ones and problems.
func (a *RenewCerts) examine(ctx context.Context, p engine.Probe, layout kube.Layout, now time.Time, res *engine.Result) (found []kube.Found, problems []string, err error) {
	found = kube.Inventory(layout, nil)
	if err := a.checkNames(found); err != nil {
		return nil, nil, err
	}
	public, err := node.PublicKeysOf(ctx, p, layout, found)
	if err != nil {
		return nil, nil, err
	}
	found = kubeapi.ConfirmRights(ctx, p, layout, kube.Examine(layout, found, public))
	a.targets, a.skipped = nil, nil
	a.findSignersElsewhere(ctx, p, layout, found, now)
	a.hasVersion1CA = slices.ContainsFunc(found, func(f kube.Found) bool {
		return a.selects(f) && !f.External && isVersion1CA(kube.Find(found, f.CA).Leaf())
	})
	wish := pki.Wish{Before: a.Before.Std(), Force: a.Force, Validity: a.Validity.Std()}
	for _, f := range found {
		if !a.selects(f) {
			continue
		}
		state := f.State(now, a.Before.Std())
		outcome, problem, renew := a.triage(f, state)
		t := target{Found: f, damage: damageOf(f), early: state == kube.OK || state == kube.Unused, signed: a.signs(), validity: a.Validity.Std()}
		t.keepsDates = wish.KeepsDates(f, kube.ChainOf(found, f.CA), now)
		if f.Name == sans.Certificate && !a.sans().Empty() {
			problem = cmp.Or(problem, t.rename(layout, a.sans()))
		}
		switch ca := kube.Find(found, f.CA); {
		case f.External || t.damage != "" || state == kube.Unused || state == kube.NotYetValid:
		case t.asked != "":
			renew = true
		case !a.Force && a.endsWithCA(f, ca, now):
			if renew {
				outcome, renew = Outcome{Name: f.Name, Result: "ca-ends-first", Detail: "it already lasts as long as CA " + f.CA}, false
			}
		case a.Validity != 0 && !kube.IssuedFor(f.Leaf(), ca.Chain, a.Validity.Std()):
			t.asked, renew = display.Message("to be valid for %s", a.Validity), true
		}
		if outcome.Name != "" {
			a.skipped = append(a.skipped, outcome)
		}
		if problem != "" {
			problems = append(problems, problem)
		}
		if renew {
			a.targets = append(a.targets, t)
		}
	}
	return found, append(problems, a.authorities(found, public, now, res)...), nil
}

// prepare makes every decision for Apply, so that a plan fails wherever a run would.
func (a *RenewCerts) prepare(ctx context.Context, p engine.Probe, b basis, found []kube.Found) (warnings []string, err error) {
	var files, problems []string
	for _, t := range a.targets {
		files = append(files, t.Path, t.KeyPath)
	}
	warnings = a.signKeepers(ctx, p, found, b.now)
	err = node.Parallel(
		func() error { return immutable(ctx, p, files) },
		func() (err error) {
			if !a.needsKubeadm() {
				return a.prepareSigning(ctx, p, &b)
			}
			b.version, err = node.KubeadmVersion(ctx, p)
			return err
		},
	)
	if err != nil {
		return nil, err
	}
	for i := range a.targets {
		t := &a.targets[i]
		warnings = append(warnings, t.design(ctx, p, b, found)...)
		if obstacle := t.obstacle(b.layout, kube.ChainOf(found, t.CA)); obstacle != "" {
			problems = append(problems, t.Name+": "+obstacle)
		}
		if !t.signed && !slices.Contains(b.version.Names(), t.Name) {
			problems = append(problems, display.Message("kubeadm %s does not know %s; %s", b.version, t.Name, moveAway(t.Path)))
		}
	}
	if len(problems) > 0 {
		return nil, errors.New(strings.Join(problems, "; "))
	}
	a.version, a.warnings = b.version, slices.Clone(warnings)
	if !a.needsKubeadm() {
		a.warnings = append(a.warnings, a.signingWarnings(found, b.now)...)
		return a.warnings, nil
	}
	a.config, err = a.chooseConfig(ctx, p, b)
	return warnings, err
}

// checkNames returns an error if a name in Names is unknown.
func (a *RenewCerts) checkNames(found []kube.Found) error {
	var names []string
	for _, f := range found {
		if f.Renewable || f.External && a.External == "skip" {
			names = append(names, f.Name)
		}
	}
	for _, n := range a.Names {
		if n != "all" && !slices.Contains(names, n) {
			return fmt.Errorf("names: this host has no certificate %q that kubeadm renews%s", n, schema.Suggest(n, names))
		}
	}
	return nil
}

// triage decides what one certificate needs.
func (a *RenewCerts) triage(f kube.Found, s kube.State) (outcome Outcome, problem string, renew bool) {
	switch {
	case s == kube.Missing && f.Optional, s == kube.Unused && (!a.Force || f.Leaf() == nil):
	case s == kube.Missing && (a.Missing != "generate" || f.External):
		outcome = Outcome{Name: f.Name, Result: "missing", Detail: f.Path + " does not exist"}
		if a.Missing != "skip" {
			problem = display.Message("%s: %s does not exist; restore it, or set missing: skip", f.Name, f.Path)
		}
	case s == kube.Unreadable && f.External:
		problem = display.Message("%s: %s: %s; restore it from a backup, or exclude it with names", f.Name, f.Path, f.Reason)
	case s == kube.OK && !a.Force && (damageOf(f) == "" || f.External):
	case f.External:
		outcome = Outcome{Name: f.Name, Result: "external-ca", Detail: "the key of CA " + f.CA + " is not on this host"}
		if a.External == "fail" {
			problem = display.Message("%s is due, but the key of CA %s is not on this host (external CA); have it signed there, or set external: skip", f.Name, f.CA)
		}
	default:
		renew = true
	}
	return outcome, problem, renew
}

// selects reports whether the step is about a certificate.
func (a *RenewCerts) selects(f kube.Found) bool {
	return f.Renewable && kube.Among(a.Names, f.Name)
}

// authorities checks the CAs that sign the targets, and finds unreadable ones.
func (a *RenewCerts) authorities(found []kube.Found, public map[string][]byte, now time.Time, res *engine.Result) (problems []string) {
	var cas []kube.Found
	for _, ca := range found {
		signs := func(f kube.Found) bool { return f.CA == ca.Name }
		switch {
		case ca.Kind != kube.KindCA:
		case slices.ContainsFunc(a.targets, func(t target) bool { return signs(t.Found) }):
			cas = append(cas, ca)
		case ca.Leaf() == nil && slices.ContainsFunc(found, func(f kube.Found) bool { return signs(f) && a.selects(f) && !f.Absent }):
			problems = append(problems, unreadableCA(ca))
		}
	}
	for _, ca := range cas {
		leaf := ca.Leaf()
		switch {
		case leaf == nil:
			problems = append(problems, unreadableCA(ca))
		case now.After(leaf.NotAfter):
			problems = append(problems, display.Message("CA %s expired on %s: renewing certificates does not help; run 'certbook run extend-ca'", ca.Name, leaf.NotAfter.UTC().Format(time.DateOnly)))
		case now.Before(leaf.NotBefore):
			problems = append(problems, display.Message("CA %s is not valid before %s, and cannot sign until then; correct the clock if it is wrong now, or run 'certbook run extend-ca' if the clock was wrong then", ca.Name, leaf.NotBefore.UTC().Format(time.DateOnly)))
		case a.elsewhere[ca.Name].Host == nil && string(public[ca.KeyPath]) != string(leaf.RawSubjectPublicKeyInfo):
			problems = append(problems, fmt.Sprintf("CA %s: the key %s does not match the certificate %s", ca.Name, ca.KeyPath, ca.Path))
		case leaf.NotAfter.Sub(now) < a.Before.Std():
			res.Warnings = append(res.Warnings, display.Message("CA %s expires on %s, before the certificates that it signs; run 'certbook run extend-ca'", ca.Name, leaf.NotAfter.UTC().Format(time.DateOnly)))
		}
	}
	return problems
}

func unreadableCA(ca kube.Found) string {
	return display.Message("CA %s: %s: %s; run 'certbook run restore-ca'", ca.Name, ca.Path, ca.Reason)
}

// prove checks the certificates on disk against the previous ones.
func (a *RenewCerts) prove(ctx context.Context, p engine.Probe) (engine.Result, error) {
	out := Renewal{FellBack: a.fellBack, Outcomes: slices.Clone(a.skipped)}
	res := engine.Result{Warnings: slices.Clone(a.warnings)}
	list, err := judgeAll(ctx, p, a.targets, "a proven renewal")
	if err != nil {
		return res, err
	}
	for _, j := range SortOut(list, &res) {
		out.Renewed = append(out.Renewed, j.Name)
		out.Outcomes = append(out.Outcomes, outcomes(j.Name, j.findings)...)
		if j.left <= a.Before.Std() && a.lasts <= a.Before.Std() && res.Findings == nil { // one is enough: kubeadm gives all the same validity
			res.Findings = []engine.Finding{dueAgain(j.left, a.Before)}
		}
	}
	res.Outputs = out
	res.Findings = append(res.Findings, a.findings...)
	return res, nil
}

// dueAgain reports that new certificates are due at once. left is how long they are valid.
func dueAgain(left time.Duration, before schema.Duration) engine.Finding {
	return engine.Finding{
		What: display.Message("new certificates are valid for %s, but renew_before is %s, so every run renews them again", display.Duration(left), before),
		Cure: display.Message("set renew_before to less than that, for example %s", display.Duration(left/3)),
	}
}

func outcomes(name string, findings []kube.Finding) []Outcome {
	list := []Outcome{{Name: name, Result: "renewed", Detail: "verified by serial number, expiry, subject, key and signature"}}
	for _, f := range findings {
		result := string(f.Kind)
		if f.Kind == kube.OutlivesCA {
			result = "ca-ends-first"
		}
		list = append(list, Outcome{Name: name, Result: result, Detail: f.String()})
	}
	return list
}

// Revert implements engine.Reverter.
func (a *RenewCerts) Revert(ctx context.Context, h engine.Host) error {
	if err := signer.RemoveScratch(ctx, h, a.workspace); err != nil {
		return err
	}
	return a.files.Revert(ctx, h)
}
