package certs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/trust"
	"certbook/actions/internal/steps/othercerts"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// CheckExpiry reads every certificate of a control plane and checks when it expires, by the
// later of the host's clock and the controller's. It changes nothing, and fails only if the
// host cannot be read; its outputs have the results.
type CheckExpiry struct {
	Before   schema.Duration `yaml:"before" default:"30d" doc:"a certificate that expires within this time is due"`
	CABefore schema.Duration `yaml:"ca_before" default:"365d" doc:"a CA that expires within this time is due; renewing certificates does not help then"`
	Homes    []string        `yaml:"homes" default:"[/root, '/home/*']" doc:"home directories to search for copies of admin.conf with an older certificate"`
	Final    bool            `yaml:"final" doc:"no renewal follows: report every certificate that needs one as a finding, with a fix"`
	Keys     bool            `yaml:"keys" doc:"compare each certificate with its private key, as final always does"`

	Others     othercerts.Others `yaml:"others" doc:"the certificates of the site's own services; the shipped playbooks set it from other_certificates"`
	OnlyOthers bool              `yaml:"only_others" doc:"check only those, because the host is no node of the cluster"`

	now        func() time.Time // the controller's clock
	unattended bool
	excluded   int // see Controller
}

// Expiry is what CheckExpiry finds.
type Expiry struct {
	Certificates []Certificate `expr:"certificates" doc:"every certificate; see below" json:"certificates"`
	Due          int           `expr:"due" doc:"certificates that renew-certs would renew: due, expired or not yet valid, with the CA's key on this host" json:"due"`
	KubeletDue   int           `expr:"kubelet_due" doc:"1 if the kubelet's client certificate is due, expired, missing or unreadable" json:"kubelet_due"`
	ExternalDue  int           `expr:"external_due" doc:"certificates that are due, but whose CA's key is not on this host" json:"external_due"`
	CADue        int           `expr:"ca_due" doc:"CAs that expire within ca_before" json:"ca_due"`
	Expired      int           `expr:"expired" doc:"expired certificates, including CAs" json:"expired"`
	PlaneExpired int           `expr:"control_plane_expired" doc:"certificates that have expired or that their peer refuses in the handshake, and that the control plane needs to work: serving certificates of the API server and etcd, client certificates for etcd, the kubeconfigs of the controller manager and the scheduler, the kubelet's client certificate" json:"control_plane_expired"`
	APIExpired   int           `expr:"api_expired" doc:"those of them that this host's API server or etcd needs to answer" json:"api_expired"`
	EtcdExpired  int           `expr:"etcd_expired" doc:"those of them that etcd presents to peers and clients" json:"etcd_expired"`
	EtcdDown     bool          `expr:"etcd_down" doc:"whether this host's member of etcd has a missing, damaged or expired certificate, and is not healthy" json:"etcd_down,omitempty"`
	NotYetValid  int           `expr:"not_yet_valid" doc:"certificates that are not valid yet" json:"not_yet_valid"`
	Missing      int           `expr:"missing" doc:"certificates that are missing" json:"missing"`
	Unreadable   int           `expr:"unreadable" doc:"files without a readable certificate" json:"unreadable"`
	Broken       int           `expr:"broken" doc:"certificates that cannot work whatever their dates are; see fault below" json:"broken"`
	DaysLeft     int           `expr:"days_left" doc:"whole days until the first certificate expires; negative if one has expired" json:"days_left"`
	NextDue      string        `expr:"next_due" doc:"when the first certificate that a run renews is due, or another one expires, RFC 3339, UTC; empty if there is none" json:"next_due,omitempty"`
	DueWithin    string        `expr:"due_within" doc:"the argument before: a certificate that expires within this time is due" json:"due_within,omitempty"`
	StaleCopies  []string      `expr:"stale_copies" examples:"[[/home/ops/.kube/config]]" doc:"files in home directories with an older certificate or CA than admin.conf" json:"stale_copies"`
	CAs          string        `expr:"cas" doc:"fingerprint of the CA certificates: the same on all masters of a cluster; empty on a worker" json:"cas"`
	Dir          string        `expr:"certificates_dir" doc:"the certificates directory in use, with symbolic links resolved" json:"certificates_dir"`
	Node         string        `expr:"node" doc:"the node's name in the cluster" json:"node"`
	Trust        trust.Held    `expr:"trust" doc:"what this master shares with the others" json:"trust,omitzero"`

	OtherUses  []node.Use `expr:"other_uses" doc:"how services use the certificates of the argument others" json:"other_uses,omitempty"`
	OnlyOthers bool       `expr:"only_others" doc:"whether only those were checked" json:"only_others,omitempty"`
}

// Certificate is one certificate of a host.
type Certificate struct {
	Name      string `expr:"name" doc:"kubeadm's name, or kubelet-client, kubelet-server, ca, etcd-ca, front-proxy-ca, FILE/ca, COMPONENT (in memory); the path if kubeadm does not know the certificate" json:"name"`
	Path      string `expr:"path" doc:"the file; empty if only a process has it, in memory" json:"path"`
	State     string `expr:"state" doc:"ok, due, expired, not-yet-valid, missing, unreadable, broken (see fault), or unused (another one is used in its place)" json:"state"`
	Reason    string `expr:"reason" doc:"why it is missing, unreadable or broken" json:"reason,omitempty"`
	Fault     string `expr:"fault" doc:"other-signer: its CA has not signed it; other-address: it lacks a name by which clients connect; other-key: its private key is missing or does not fit; other-ca: a foreign or outdated copy of the CA; not-accepted: its peer refuses its usages, key, signature algorithm or extensions; other-subject: its common name or groups do not fit its role; forbidden-by-ca: a constraint of its CA rules it out" json:"fault,omitempty"`
	Due       bool   `expr:"due" doc:"whether it is due, even if its state is a worse one" json:"due,omitempty"`
	NotBefore string `expr:"not_before" doc:"start of its validity, RFC 3339, UTC" json:"not_before,omitempty"`
	NotAfter  string `expr:"not_after" doc:"expiry time, RFC 3339, UTC" json:"not_after,omitempty"`
	DaysLeft  int    `expr:"days_left" doc:"whole days until it expires; negative if it has expired" json:"days_left"`
	Serial    string `expr:"serial" doc:"serial number, hexadecimal" json:"serial,omitempty"`
	SHA256    string `expr:"sha256" doc:"fingerprint, hexadecimal" json:"sha256,omitempty"`
	Subject   string `expr:"subject" doc:"subject, RFC 2253" json:"subject,omitempty"`
	CA        string `expr:"ca" doc:"name of the CA that signs it" json:"ca,omitempty"`
	IsCA      bool   `expr:"is_ca" doc:"whether it is the certificate of a CA" json:"is_ca,omitempty"`
	Renewable bool   `expr:"renewable" doc:"whether kubeadm renews it" json:"renewable,omitempty"`
	External  bool   `expr:"external" doc:"whether its CA's key is missing on this host" json:"external,omitempty"`
	Optional  bool   `expr:"optional" doc:"whether a healthy host may lack it" json:"optional,omitempty"`
	Issuer    string `expr:"issuer" doc:"common name of its issuer" json:"issuer,omitempty"`
	RenewedBy string `expr:"renewed_by" doc:"kubeadm, kubelet, certbook, a restart, or its issuer; empty for a CA" json:"renewed_by,omitempty"`

	CommonName string   `expr:"common_name" doc:"common name of its subject" json:"common_name,omitempty"`
	SANs       []string `expr:"sans" examples:"[['DNS:kubernetes', 'IP:10.96.0.1']]" doc:"subject alternative names, such as DNS:kubernetes and IP:10.96.0.1" json:"sans,omitempty"`
	UsedBy     []string `expr:"used_by" examples:"[[kube-apiserver]]" doc:"the components that use it" json:"used_by,omitempty"`
	Listed     bool     `expr:"listed" doc:"whether other_certificates lists it" json:"listed,omitempty"`
}

// CheckExpirySpec describes the action check-expiry.
func CheckExpirySpec(now func() time.Time) engine.Spec { return Controller{Now: now}.CheckExpirySpec() }

// CheckExpirySpec describes the action check-expiry.
func (c Controller) CheckExpirySpec() engine.Spec {
	return engine.Spec{
		Conclude: c.conclude,
		New: func(engine.Workspace) engine.Action {
			return &CheckExpiry{now: c.Now, unattended: c.Unattended, excluded: c.Excluded}
		},
		Outputs: Expiry{},
		Logged:  true,
		Summary: "check when each certificate of the control plane expires",
		Doc: `Checks the certificates directory (taken from kube-apiserver's flags, so
kubespray's /etc/kubernetes/ssl is found), the certificates of a stacked etcd, the
client certificate and CA in each kubeconfig, the kubelet's client and serving
certificates, the three CAs, and copies of admin.conf in home directories. It
finds certificates that their peer would refuse (for the signer, algorithm, key,
usages, subject, an address that clients use, or a constraint of the CA), and
kubeconfigs with a foreign or outdated CA. With final, it also
compares each certificate, and sa.pub, with its private key. What no renewal fixes
is a finding with a fix, such as a CA that is due, or a kubelet whose certificate
request waits for approval; with final, so is everything else.

At the end of the run, the masters are compared with each other: one whose CA or
sa.key is damaged or differs is a finding. So is what verify-certs has seen of the
rest of the cluster: another master that is due, a node that no longer reports.

Some processes generate a certificate at startup and keep it only in memory. It
is read from the process's port and listed as, for example, "kube-apiserver (in
memory)". Only a restart renews it; see restart-container.

It also lists certificates that kubeadm does not manage: those in flags,
configuration files and etcd's systemd unit (--tls-cert-file, --tls-sni-cert-key,
the kubelet's tlsCertFile, webhooks), and other files in kubeadm's directories.
renew leaves them alone: one that is due is a finding, and none of the counts in the
outputs includes it.

Expiry is checked against the host's clock or the controller's, whichever is
later; a wrong clock is reported. It changes nothing, and does not fail if a
certificate is due: use its outputs in conditions.`,
		Example: `- id: expiry
  action: check-expiry
  with: {before: 30d}
- id: backup
  action: backup-dir
  when: steps.expiry.due > 0
  with: {src: /etc/kubernetes, dest: /var/backups/certbook}`,
	}
}

var _ engine.Action = (*CheckExpiry)(nil)

// Expected makes the requests with which checks and plans of a master begin, for a Probe that notes
// them. ip is its address, or "".
func Expected(p engine.Probe, ip string) {
	ctx := context.Background()
	for _, m := range kube.UsualServers(ip) {
		_, _ = p.Handshake(ctx, m.Address, m.ServerName)
	}
	_, _ = node.Survey(ctx, p)
	// Nothing is known about the runtime yet, but most hosts have containerd and crictl.
	runtime, _ := node.FindRuntime(ctx, p, kube.Layout{Kubelet: kube.Kubelet{Endpoint: "unix:///run/containerd/containerd.sock"}})
	runtime.Tool = "crictl"
	_, _ = runtime.List(ctx, p, kube.Components()...)
	_, _ = p.PublicKeys(ctx, usualKeys()...)
	_, _ = homeConfigs(ctx, p, []string{"/root", "/home/*"}) // a home may hang, so this comes late
	_, _ = p.ReadFiles(ctx, "/root/.kube/config")
	if ip != "" {
		trust.Expected(ctx, p, ip) // and so may an API server
	}
}

// ExpectedFirst is Expected with the requests that a check makes only once for each cluster.
func ExpectedFirst(p engine.Probe, ip string) {
	Expected(p, ip)
	if ip != "" {
		trust.ExpectedOnce(context.Background(), p, ip)
	}
}

// checkKubernetes checks the certificates that kubeadm and the kubelet have on the host.
func (a *CheckExpiry) checkKubernetes(ctx context.Context, p engine.Probe) (engine.Result, error) {
	var layout kube.Layout
	var clock node.Clock
	var found, memory []kube.Found
	var configs []engine.File
	var other []engine.Finding
	var public map[string][]byte // by the path of the private key
	var configsErr, publicErr error
	err := node.Parallel(
		func() error {
			err := node.Parallel(
				func() (err error) { layout, err = node.Survey(ctx, p); return err },
				func() (err error) { clock, err = node.ReadClock(ctx, p, a.now); return err },
			)
			if err != nil {
				return err
			}
			found = a.Others.Adopt(kube.Inventory(layout, nil))
			return node.Parallel(
				func() error { memory = node.InMemory(ctx, p, layout, kube.Components()...); return nil },
				func() error { clock.CompareServers(ctx, p, layout); return nil },
				func() error { a.askAhead(ctx, p, layout); return nil },
				func() error {
					if node.Outside(found) {
						other = node.OtherCluster(ctx, p)
					}
					return nil
				},
				func() error {
					if a.Final || a.Keys {
						public, publicErr = publicKeys(ctx, p, layout, found)
					}
					return nil
				},
			)
		},
		func() error { configs, configsErr = homeConfigs(ctx, p, a.Homes); return nil },
	)
	if err != nil {
		return engine.Result{}, err
	}
	now := clock.Latest()
	found = kubeapi.ConfirmRights(ctx, p, layout, kube.Examine(layout, found, public))
	out := a.summarize(slices.Concat(found, memory), now, layout.IgnoresKubeletConf(found, now))
	out.Node, out.Dir = short(layout.Node.Name), layout.RealCertificatesDir()
	if !layout.Worker { // a worker has only the cluster CA, and signs nothing
		out.CAs = kube.Authorities(found)
	}
	out.noteWhatIsDown(ctx, p, layout, found, now)
	out.Trust = trust.HeldBy(layout, found, public)
	if err := out.Trust.NoteNewKeys(ctx, p); err != nil {
		return engine.Result{}, err
	}
	if err := out.Trust.NoteMovedFiles(ctx, p, layout); err != nil {
		return engine.Result{}, err
	}
	out.Trust.Unattended, out.Trust.Excluded = a.unattended, a.excluded
	out.Trust.Unconfirmed = trust.Unconfirmed(ctx, p, layout, found, now)
	copies, more := olderCopies(configs, found, now)
	if configsErr != nil {
		more = append(more, configsErr.Error())
	}
	out.StaleCopies = copies
	foreign := a.withoutListed(kube.Unmanaged(layout))
	due := nextDue(slices.Concat(found, memory, foreign), a.Before.Std())
	if !due.IsZero() {
		out.NextDue = due.UTC().Format(time.RFC3339)
	}
	others, findings := a.unmanaged(layout, foreign, now)
	findings = slices.Concat(clock.Findings(), clock.Impossible(layout, found), findings, other)
	out.Certificates = append(out.Certificates, others...)
	if publicErr != nil {
		findings = append(findings, engine.Finding{
			Code: codes.PartiallyExamined,
			What: display.Message("the private keys were not checked: %v", publicErr),
			Cure: display.Message("mend that, and check again"),
		})
	}
	if a.Final {
		stranded, err := trust.StrandedKeys(ctx, p, layout, found)
		if err != nil {
			return engine.Result{}, err
		}
		forgotten, err := trust.ForgottenKeys(ctx, p, layout, found)
		if err != nil {
			return engine.Result{}, err
		}
		findings = slices.Concat(findings, stranded, forgotten)
	}
	findings = append(findings, trust.BundledSigner(layout, found)...)
	if what, cure := layout.RotationProblem(); what != "" {
		findings = append(findings, engine.Finding{Code: codes.Setting, What: what, Cure: cure})
	}
	for _, wrong := range kube.WrongSettings(layout, found) {
		findings = append(findings, engine.Finding{Code: codes.Setting, What: wrong.What}.With(wrong.Fix))
	}
	for _, f := range found {
		if what, cure := kube.Privileged(layout, f); what != "" {
			findings = append(findings, engine.Finding{Code: codes.CertificatePrivileged, What: what, Cure: cure})
		}
	}
	return engine.Result{
		Outputs:  out,
		Due:      due,
		Warnings: slices.Concat(kube.Warnings(layout, found), more, node.MemoryWarnings(memory, now, a.Before.Std())),
		Findings: append(findings, a.findings(layout, found, now)...),
	}, nil
}

// askAheadTimeout is how long askAhead waits for the host. What takes longer is left to the next step.
const askAheadTimeout = 5 * time.Second

// askAhead makes the requests of verify-certs, which follows in a check, together with those of
// this step, so that a distant host is not waited for twice.
func (a *CheckExpiry) askAhead(ctx context.Context, p engine.Probe, layout kube.Layout) {
	if !a.Final || !engine.Recalls(ctx) {
		return
	}
	askHost := func() error {
		ctx, cancel := context.WithTimeout(ctx, askAheadTimeout)
		defer cancel()
		next := VerifyCerts{Components: kube.Components(), Processes: true, Enabled: true, onlyHost: true}
		_, err := next.Check(ctx, p)
		return err
	}
	// The API server gets its full time, because a server that has once failed to answer is not asked again.
	askCluster := func() error {
		now, err := p.Now(ctx)
		if err == nil {
			trust.Look(ctx, p, layout, now)
		}
		return err
	}
	_ = node.Parallel(askHost, askCluster) // The step itself reports errors.
}

// unmanaged lists the certificates that kubeadm does not manage, with a finding for each
// that is due.
func (a *CheckExpiry) unmanaged(layout kube.Layout, foreign []kube.Found, now time.Time) (list []Certificate, findings []engine.Finding) {
	reported := map[string]bool{}
	for _, f := range foreign {
		state := f.State(now, a.Before.Std())
		list = append(list, describeCertificate(f, state, now))
		if state != kube.OK && !reported[f.Path] {
			reported[f.Path] = true
			what, cure := f.Unrenewed(now)
			fix := advice.Manual(cure)
			if layout.EtcdDir().Has(f.Path) {
				fix = advice.Run(advice.SystemdEtcd)
			}
			findings = append(findings, engine.Finding{Code: codes.CertificateUnmanaged, What: what}.With(fix))
		}
	}
	return list, findings
}

// summarize counts the certificates of a host by state. With confUnused, the kubelet does not
// need the one in kubelet.conf.
func (a *CheckExpiry) summarize(found []kube.Found, now time.Time, confUnused bool) Expiry {
	out := Expiry{DueWithin: a.Before.String(), DaysLeft: kube.DaysLeft(now, now.Add(100*365*24*time.Hour))}
	for _, f := range found {
		if f.Absent && (f.Optional || f.Unused) {
			continue
		}
		if confUnused && f.Name == "kubelet.conf" {
			f.Vital = false
		}
		c := describeCertificate(f, a.byDate(f, now), now)
		out.count(f, kube.State(c.State))
		c.State = string(a.state(f, now))
		out.Certificates = append(out.Certificates, c)
		if f.Leaf() != nil && !f.Harmless && !f.Unused {
			out.DaysLeft = min(out.DaysLeft, c.DaysLeft)
		}
	}
	return out
}

// byDate returns the state of a certificate by its dates alone.
func (a *CheckExpiry) byDate(f kube.Found, now time.Time) kube.State {
	if f.Kind == kube.KindCA {
		return f.State(now, a.CABefore.Std())
	}
	return f.State(now, a.Before.Std())
}

// state returns the worst state of a certificate. The CA in a kubeconfig has a row of its own.
func (a *CheckExpiry) state(f kube.Found, now time.Time) kube.State {
	s := a.byDate(f, now)
	if (s == kube.OK || s == kube.Due) && f.Fault != "" && (f.Fault != kube.OtherCA || f.IsCopy()) {
		return kube.Broken
	}
	return s
}

func (e *Expiry) count(f kube.Found, s kube.State) {
	expiring := s == kube.Due || s == kube.Expired || s == kube.NotYetValid
	switch {
	case expiring && f.Kind == kube.KindCA:
		e.CADue++
	case expiring && f.External:
		e.ExternalDue++
	case expiring && f.Renewable:
		e.Due++
	case isKubeletClient(f) && (expiring || !f.Sound()):
		e.KubeletDue = 1
	}
	if f.Fault != "" {
		e.Broken++
	}
	if s == kube.Expired || f.Fault == kube.OtherSigner || f.Fault == kube.NotAccepted {
		if f.Vital {
			e.PlaneExpired++
		}
		if f.Vital && f.Kind == kube.KindPKI {
			e.APIExpired++
		}
		if f.Name == "etcd-server" || f.Name == "etcd-peer" {
			e.EtcdExpired++
		}
	}
	switch s {
	case kube.Expired:
		e.Expired++
	case kube.NotYetValid:
		e.NotYetValid++
	case kube.Missing:
		e.Missing++
	case kube.Unreadable:
		e.Unreadable++
	}
}

func isKubeletClient(f kube.Found) bool {
	return f.Name == "kubelet-client" || f.Name == "kubelet.conf"
}

func describeCertificate(f kube.Found, s kube.State, now time.Time) Certificate {
	c := Certificate{
		Name: f.Name, Path: f.Path, State: string(s), Reason: f.Reason, Fault: string(f.Fault), Due: s == kube.Due, CA: f.CA,
		IsCA: f.Kind == kube.KindCA, Renewable: f.Renewable && !f.External, External: f.External, Optional: f.Optional,
		RenewedBy: f.RenewedBy, UsedBy: f.Consumers,
	}
	if f.External && f.Renewable {
		c.RenewedBy = kube.ByIssuer
	}
	if leaf := f.Leaf(); leaf != nil {
		notBefore, notAfter := f.Validity()
		c.NotBefore = notBefore.UTC().Format(time.RFC3339)
		c.NotAfter, c.DaysLeft = notAfter.UTC().Format(time.RFC3339), kube.DaysLeft(now, notAfter)
		c.SHA256, c.SANs = certificate.Fingerprint(leaf), certificate.SANs(leaf)
		c.Serial, c.Subject, c.CommonName = short(certificate.Serial(leaf)), short(certificate.Subject(leaf)), short(leaf.Subject.CommonName)
		c.Issuer = short(cmp.Or(leaf.Issuer.CommonName, leaf.Issuer.String()))
		if more := len(c.SANs) - maxSANs; more > 0 {
			c.SANs = append(c.SANs[:maxSANs], fmt.Sprintf("and %d more", more))
		}
		for i := range c.SANs {
			c.SANs[i] = short(c.SANs[i])
		}
	}
	return c
}

// A certificate may have a megabyte of names, which would then be in every table, metric and
// message. Those of kubeadm have up to 64 characters.
const (
	maxName = 256
	maxSANs = 100
)

func short(name string) string { return display.Short(name, maxName) }
