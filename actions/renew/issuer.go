package renew

import (
	"crypto/x509"
	"slices"
	"time"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// A site may replace a certificate of kubeadm with one of its own CA. The cluster's CA would sign the successor, and
// clients that trust only the site's CA would refuse that. This file says when a renewal may change the issuer:
//
//   - A certificate that works only gets another issuer ahead of its time if a person has asked for that in this command.
//     A setting that stands in a document, such as a validity, is no request.
//   - An unattended run never changes an issuer.

// Operator is who has started a renewal. The zero value is a person who has chosen the arguments for this one run.
type Operator struct {
	Unattended bool // A timer or a rollout has started it.
	NotForcing bool // The command does not set force, so that argument can only come from a document.
}

// RenewCertsSpec describes the action renew-certs.
func (o Operator) RenewCertsSpec() engine.Spec {
	spec := RenewCertsSpec()
	spec.New = func(w engine.Workspace) engine.Action { return &RenewCerts{workspace: w, operator: o} }
	return spec
}

// FindWorkSpec describes the action find-work.
func (o Operator) FindWorkSpec() engine.Spec {
	spec := FindWorkSpec()
	spec.New = func(w engine.Workspace) engine.Action { return &findWork{workspace: w, operator: o} }
	return spec
}

// hasOtherIssuer reports whether a certificate, which may be nil, names another issuer than the CA that signs on the
// host. A CA keeps its common name when it is rotated.
func hasOtherIssuer(c *x509.Certificate, ca []*x509.Certificate) bool {
	return c != nil && len(ca) > 0 && !hasCommonName(ca[:1], c.Issuer)
}

// staysWithIssuer reports whether a certificate works, is from another issuer, and must not be replaced by this run.
func (a *RenewCerts) staysWithIssuer(f kube.Found, ca []*x509.Certificate, now time.Time) bool {
	isRequested := a.Force && !a.operator.NotForcing && !a.operator.Unattended
	if isRequested || f.External || !f.Sound() || !hasOtherIssuer(f.Leaf(), ca) {
		return false
	}
	switch f.State(now, a.Before.Std()) {
	case kube.OK, kube.Unused:
		return true
	case kube.Due: // Unless the examination knows the issuer as the site's, the check has advised a renewal.
		return f.RenewedBy == kube.ByIssuer || a.operator.Unattended
	}
	return false
}

// leaveToIssuer decides about a certificate that stays with its issuer. Only that issuer can give it other names.
func (a *RenewCerts) leaveToIssuer(f kube.Found, state kube.State) (d decision) {
	if state == kube.Due {
		d.skipped = Outcome{Name: f.Name, Result: "external-ca", Detail: "it is from " + f.Leaf().Issuer.String()}
	}
	if a.changesNamesOf(f.Name) && !a.sansChange().Left(f.Leaf()).Empty() {
		d.problem = withWayToChangeIssuer(f, display.Message("%s is from %q, so add_sans and remove_sans cannot change its names",
			f.Path, f.Leaf().Issuer.String()))
	}
	return d
}

// warnOfKeptIssuers names the certificates to which force and validity do not apply, because they stay with their issuer.
func (a *RenewCerts) warnOfKeptIssuers(found []kube.Found, now time.Time) (warnings []string) {
	if !a.Force && a.Validity == 0 {
		return nil
	}
	for _, f := range found {
		if a.selects(f) && a.staysWithIssuer(f, kube.ChainOf(found, f.CA), now) {
			text := display.Message("%s is from %q, so the settings force and validity do not apply to it", f.Path, f.Leaf().Issuer.String())
			warnings = append(warnings, withWayToChangeIssuer(f, text))
		}
	}
	return warnings
}

func withWayToChangeIssuer(f kube.Found, text string) string {
	return display.Message("%s; to let the cluster's CA sign it instead, renew with --set force=true --set %s",
		text, advice.Join(advice.List("names", f.Name)))
}

// noteChangeOfIssuer notes the first of some certificates that has another issuer than the successor, and warns of it.
func (t *target) noteChangeOfIssuer(ca []*x509.Certificate, certificates ...*x509.Certificate) (warnings []string) {
	i := slices.IndexFunc(certificates, func(c *x509.Certificate) bool { return hasOtherIssuer(c, ca) })
	if i < 0 {
		return nil
	}
	t.formerIssuer = certificates[i].Issuer.String()
	return []string{display.Message("%s gets the cluster's CA as its issuer, in place of %q; whoever trusts only that issuer will refuse it",
		t.Path, t.formerIssuer)}
}

// whyIssuerMustStay says why this run must not make the successor that was designed for a target, or returns "".
func (a *RenewCerts) whyIssuerMustStay(t *target) string {
	if t.formerIssuer == "" || !a.operator.Unattended {
		return ""
	}
	return display.Message("%s needs a successor, but an unattended run does not replace its issuer %q with the cluster's CA; "+
		"get a new one from that issuer, or run 'certbook repair'", t.Path, t.formerIssuer)
}
