package certs

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/catalog"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/trust"
	"certbook/actions/node"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file has the outputs of check-expiry: a row for each certificate, and their counts by state.

// Expiry is what CheckExpiry finds.
type Expiry struct {
	Certificates []Certificate `expr:"certificates" doc:"every certificate; see below" json:"certificates"`
	Due          int           `expr:"due" doc:"certificates that renew-certs would renew: due, expired or not yet valid, with the CA key on this host" json:"due"`
	KubeletDue   int           `expr:"kubelet_due" doc:"1 if the kubelet's client certificate is due, expired, missing or unreadable" json:"kubelet_due"`
	ExternalDue  int           `expr:"external_due" doc:"certificates that are due, but whose CA key is not on this host" json:"external_due"`
	CADue        int           `expr:"ca_due" doc:"CAs that expire within ca_before" json:"ca_due"`
	Expired      int           `expr:"expired" doc:"expired certificates, including CAs" json:"expired"`
	PlaneExpired int           `expr:"control_plane_expired" doc:"expired or rejected certificates that the control plane needs: API server and etcd serving certificates, etcd and kubelet client certificates, and the controller manager and scheduler kubeconfigs" json:"control_plane_expired"`
	APIExpired   int           `expr:"api_expired" doc:"the subset that this host's API server or etcd needs" json:"api_expired"`
	EtcdExpired  int           `expr:"etcd_expired" doc:"the subset that etcd presents to peers and clients" json:"etcd_expired"`
	EtcdDown     bool          `expr:"etcd_down" doc:"whether this host's etcd member has a missing, damaged or expired certificate, or is unhealthy and needs another file in that state" json:"etcd_down,omitempty"`
	NotYetValid  int           `expr:"not_yet_valid" doc:"certificates that are not valid yet" json:"not_yet_valid"`
	Missing      int           `expr:"missing" doc:"missing certificates" json:"missing"`
	Unreadable   int           `expr:"unreadable" doc:"files without a readable certificate" json:"unreadable"`
	Broken       int           `expr:"broken" doc:"certificates that are unusable regardless of their dates; see fault" json:"broken"`
	DaysLeft     int           `expr:"days_left" doc:"whole days until the first certificate expires; negative if one has expired" json:"days_left"`
	NextDue      string        `expr:"next_due" doc:"when the first certificate in use is due, RFC 3339, UTC; empty if there is none" json:"next_due,omitempty"`
	DueWithin    string        `expr:"due_within" doc:"the value of the before argument" json:"due_within,omitempty"`
	StaleCopies  []string      `expr:"stale_copies" examples:"[[/home/ops/.kube/config]]" doc:"files in home directories with an older certificate or CA than admin.conf" json:"stale_copies"`
	DueCopies    []DueCopy     `expr:"due_copies" doc:"the copies of admin.conf that have a finding" json:"due_copies,omitempty"`
	Admins       []string      `expr:"admins" stable:"true" examples:"[[ops]]" doc:"the SSH user, the user of sudo and whoever has installed a timer with sudo, if they have a copy of admin.conf, may become root, and are not in users" json:"admins,omitempty"`
	CAs          string        `expr:"cas" doc:"fingerprint of the CA certificates: identical on all control-plane nodes; empty on a worker" json:"cas"`
	Dir          string        `expr:"certificates_dir" doc:"the certificates directory in use, with symbolic links resolved" json:"certificates_dir"`
	Node         string        `expr:"node" doc:"the node name" json:"node"`
	Trust        trust.Held    `expr:"trust" doc:"what this node shares with the others" json:"trust,omitzero"`

	OtherUses  []node.Use `expr:"other_uses" doc:"how services use the certificates in others" json:"other_uses,omitempty"`
	OnlyOthers bool       `expr:"only_others" doc:"whether only those were checked" json:"only_others,omitempty"`

	EtcdHost bool `expr:"etcd_host" doc:"whether the host is in the group etcd, and runs only etcd" json:"etcd_host,omitempty"`

	// WrongInAdminConf is the text of the finding about a setting that keeps a check from asking the API, or "".
	WrongInAdminConf string `json:"-"`

	// Held has the replaced certificates that processes still have. Only timers and rollouts look for them.
	// They are not stored, because a process may be restarted at any time.
	Held []Held `json:"-"`
}

// Certificate is one certificate of a host.
type Certificate struct {
	Name      string `expr:"name" doc:"kubeadm's name, or kubelet-client, kubelet-server, ca, etcd-ca, front-proxy-ca, FILE/ca, COMPONENT (in memory); the path if kubeadm does not know the certificate" json:"name"`
	Path      string `expr:"path" doc:"the file; empty for an in-memory certificate" json:"path"`
	State     string `expr:"state" doc:"ok, due, expired, not-yet-valid, missing, unreadable, broken (see fault), or unused (no component reads it)" json:"state"`
	Reason    string `expr:"reason" doc:"why it is missing, unreadable or broken" json:"reason,omitempty"`
	Fault     string `expr:"fault" doc:"other-signer: not signed by its CA; other-address: it lacks a SAN that clients use; other-key: its private key is missing or does not match; other-ca: a foreign or outdated copy of the CA; not-accepted: its peer refuses its usages, key, signature algorithm or extensions; other-subject: its common name or groups do not match its role; forbidden-by-ca: it violates a CA constraint" json:"fault,omitempty"`
	Due       bool   `expr:"due" doc:"whether it is due, regardless of state" json:"due,omitempty"`
	NotBefore string `expr:"not_before" doc:"start of its validity, RFC 3339, UTC" json:"not_before,omitempty"`
	NotAfter  string `expr:"not_after" doc:"expiry time, RFC 3339, UTC" json:"not_after,omitempty"`
	DaysLeft  int    `expr:"days_left" doc:"whole days until it expires; negative if it has expired" json:"days_left"`
	Serial    string `expr:"serial" doc:"serial number, hexadecimal" json:"serial,omitempty"`
	SHA256    string `expr:"sha256" doc:"fingerprint, hexadecimal" json:"sha256,omitempty"`
	Subject   string `expr:"subject" doc:"subject, RFC 2253" json:"subject,omitempty"`
	CA        string `expr:"ca" doc:"name of the CA that signs it" json:"ca,omitempty"`
	IsCA      bool   `expr:"is_ca" doc:"whether it is a CA certificate" json:"is_ca,omitempty"`
	Renewable bool   `expr:"renewable" doc:"whether kubeadm renews it" json:"renewable,omitempty"`
	External  bool   `expr:"external" doc:"whether its CA key is missing on this host" json:"external,omitempty"`
	Optional  bool   `expr:"optional" doc:"whether a healthy host may lack it" json:"optional,omitempty"`
	Issuer    string `expr:"issuer" doc:"common name of its issuer" json:"issuer,omitempty"`
	RenewedBy string `expr:"renewed_by" doc:"kubeadm, kubelet, certbook, a restart, or its issuer; empty for a CA" json:"renewed_by,omitempty"`

	CommonName string   `expr:"common_name" doc:"common name of its subject" json:"common_name,omitempty"`
	SANs       []string `expr:"sans" examples:"[['DNS:kubernetes', 'IP:10.96.0.1']]" doc:"SANs, such as DNS:kubernetes and IP:10.96.0.1" json:"sans,omitempty"`
	UsedBy     []string `expr:"used_by" examples:"[[kube-apiserver]]" doc:"the components that use it" json:"used_by,omitempty"`
	Listed     bool     `expr:"listed" doc:"whether other_certificates lists it" json:"listed,omitempty"`
	Address    string   `expr:"address" doc:"host:port, if it was only seen at an endpoint of an external etcd" json:"address,omitempty"`

	verdict *catalog.Verdict // It is what the check has concluded. Logs do not have it, and neither has a certificate that is fine.
}

// century is the time left on a host without any certificate that can expire.
const century = 100 * 365 * day

// summarize lists the certificates of a host, and counts them by state.
func (a *CheckExpiry) summarize(layout kube.Layout, found []kube.Found, now time.Time) Expiry {
	out := Expiry{DueWithin: a.Before.String(), DaysLeft: kube.DaysLeft(now, now.Add(century))}
	for _, f := range found {
		if f.Name == catalog.KubeletConf && layout.IgnoresKubeletConf(found, now) {
			f.Vital = false
		}
		verdict, _ := a.judge(layout, f, now)
		if f.Absent && verdict.IsFine() {
			continue
		}
		byDates := a.stateByDates(f, now)
		out.count(f, byDates, verdict)
		row := describeCertificate(f, byDates, now)
		row.State = string(a.state(f, now))
		if !verdict.IsFine() {
			row.verdict = &verdict
		}
		out.Certificates = append(out.Certificates, row)
		if expiryMatters(f) {
			out.DaysLeft = min(out.DaysLeft, row.DaysLeft)
		}
	}
	return out
}

// judge returns the verdict on a certificate, with the thresholds of this step and the settings of the site. If one of
// those is the obstacle, restraint is the advice that names it.
func (a *CheckExpiry) judge(layout kube.Layout, f kube.Found, now time.Time) (_ catalog.Verdict, restraint advice.Advice) {
	state, site := a.stateByDates(f, now), layout.Site
	restraint = a.restraintOn(layout, f, state, layout.Verdict(f, state))
	site.Excludes = !restraint.IsZero()
	return layout.Judge(f, state, site), restraint
}

// stateByDates returns the state of a certificate without regard to its faults. A CA has a threshold of its own.
func (a *CheckExpiry) stateByDates(f kube.Found, now time.Time) kube.State {
	if f.Kind == kube.KindCA {
		return f.State(now, a.CABefore.Std())
	}
	return f.State(now, a.Before.Std())
}

// state returns the worst state of a certificate. A fault is worse than being due, but not worse than having expired.
func (a *CheckExpiry) state(f kube.Found, now time.Time) kube.State {
	byDates := a.stateByDates(f, now)
	// The copy of the CA in a kubeconfig has a row of its own, so its fault does not count for the client certificate.
	isFaultOfCopy := f.Fault == kube.OtherCA && !f.IsCopy()
	hasOwnFault := f.Fault != "" && !isFaultOfCopy
	if isWithinDates(byDates) && hasOwnFault {
		return kube.Broken
	}
	return byDates
}

// isWithinDates reports whether a certificate in this state has begun and has not expired.
func isWithinDates(state kube.State) bool { return state == kube.OK || state == kube.Due }

// count adds a certificate to all counts that apply to it. state is its state by the dates alone.
func (e *Expiry) count(f kube.Found, state kube.State, v catalog.Verdict) {
	e.countDue(f, v)
	e.countOutage(v)
	if f.Fault != "" {
		e.Broken++
	}
	switch state {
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

// countDue counts a certificate that needs a successor, by who can issue that.
func (e *Expiry) countDue(f kube.Found, v catalog.Verdict) {
	switch {
	case v.NeedsDates && f.Kind == kube.KindCA:
		e.CADue++
	case v.NeedsDates && f.External:
		e.ExternalDue++
	case v.NeedsDates && f.Renewable && v.Obstacle != catalog.OtherIssuer:
		e.Due++
	case !v.IsFine() && kube.IsKubeletClient(f.Name):
		e.KubeletDue = 1
	}
}

// countOutage counts a certificate with which no handshake succeeds, by what stops working without it.
func (e *Expiry) countOutage(v catalog.Verdict) {
	if v.Effect != catalog.StopsNow {
		return
	}
	e.PlaneExpired++
	if v.Stops(kube.APIServer, kube.Etcd) {
		e.APIExpired++
	}
	if v.Stops(kube.Etcd) {
		e.EtcdExpired++
	}
}

// describeCertificate returns the row of a certificate in the outputs.
func describeCertificate(f kube.Found, state kube.State, now time.Time) Certificate {
	row := Certificate{
		Name:      f.Name,
		Path:      f.Path,
		State:     string(state),
		Reason:    f.Reason,
		Fault:     string(f.Fault),
		Due:       state == kube.Due,
		CA:        f.CA,
		IsCA:      f.Kind == kube.KindCA,
		Renewable: f.Renewable && !f.External && f.RenewedBy != kube.ByIssuer,
		External:  f.External,
		Optional:  f.Optional,
		RenewedBy: f.RenewedBy,
		UsedBy:    f.Consumers,
	}
	if f.External && f.Renewable { // kubeadm could only renew it with the key of its CA.
		row.RenewedBy = kube.ByIssuer
	}
	leaf := f.Leaf()
	if leaf == nil {
		return row
	}
	notBefore, notAfter := f.Validity()
	row.NotBefore = timestamp(notBefore)
	row.NotAfter = timestamp(notAfter)
	row.DaysLeft = kube.DaysLeft(now, notAfter)
	row.SHA256 = certificate.Fingerprint(leaf)
	row.Serial = short(certificate.Serial(leaf))
	row.Subject = short(certificate.Subject(leaf))
	row.CommonName = short(leaf.Subject.CommonName)
	row.Issuer = short(cmp.Or(leaf.Issuer.CommonName, leaf.Issuer.String()))
	row.SANs = shortSANs(leaf)
	return row
}

// timestamp returns a time as the outputs have it.
func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// A certificate may have a megabyte of names, which would then be in every table, metric and
// message. The names that kubeadm gives have up to 64 characters.
const (
	maxName = 256
	maxSANs = 100
)

func short(name string) string { return display.Short(name, maxName) }

// shortSANs returns the first subject alternative names of a certificate, and how many more it has.
func shortSANs(leaf *x509.Certificate) []string {
	names := certificate.SANs(leaf)
	if more := len(names) - maxSANs; more > 0 {
		names = append(names[:maxSANs], fmt.Sprintf("and %d more", more))
	}
	for i := range names {
		names[i] = short(names[i])
	}
	return names
}

// Verdict returns the verdict of the check on a certificate. Outputs that were stored are judged again. Those do not show
// every reason why only a person can make a file again, but the check has given such a file a finding without a command.
func (c Certificate) Verdict() catalog.Verdict {
	if c.verdict != nil {
		return *c.verdict
	}
	row := catalog.Named(c.Name)
	if c.IsCA && row.Form != catalog.CopyOfCA { // It may be the CA of one of the site's own services.
		row.Form = catalog.Authority
	}
	seen := catalog.Seen{
		State:          catalog.State(c.State),
		Optional:       c.Optional,
		Vital:          row.Vital,
		HasOtherIssuer: c.RenewedBy == kube.ByIssuer && !c.External,
	}
	if kube.State(c.State) == kube.Broken {
		seen.Fault = catalog.Misfit // The counts of the check say whether peers refuse it.
	}
	if c.External {
		seen.KeyOfCA = catalog.Outside
	}
	return catalog.Judge(row, seen, catalog.Site{})
}
