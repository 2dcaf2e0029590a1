package renew

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/hostio/signer"
	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// Without kubeadm, Certbook's signer writes the files that kubeadm would. They are checked and installed
// in the same way.

// byCertbook is the value of the argument signer for that.
const byCertbook = "certbook"

const (
	day  = 24 * time.Hour
	year = pki.UsualValidity
)

// signingTakes is about how long it takes to create a key and to sign a certificate.
const signingTakes = 400 * time.Millisecond

// signs reports whether Certbook signs, and not kubeadm.
func (a *RenewCerts) signs() bool {
	return a.Signer == byCertbook || a.Validity != 0 || a.hasVersion1CA || len(a.elsewhere) > 0
}

// findSignersElsewhere looks for masters that can sign the damaged or expired certificates whose CA has no key on
// this host. In found, those certificates are then no longer external.
func (a *RenewCerts) findSignersElsewhere(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found, now time.Time) {
	a.elsewhere = map[string]signer.CA{}
	for _, name := range layout.ExternalCAs {
		needsIt := func(f kube.Found) bool {
			hasExpired := pki.LacksKeyOf(layout, f) && f.State(now, 0) == kube.Expired
			return f.CA == name && a.selects(f) && (hasExpired || pki.NeedsKeyOfOtherMaster(layout, f))
		}
		if !slices.ContainsFunc(found, needsIt) {
			continue
		}
		ca, exists := issue.SignerElsewhere(ctx, p, kube.Find(found, name))
		if !exists {
			continue
		}
		a.elsewhere[name] = ca
		for i, f := range found {
			found[i].External = f.External && !needsIt(f)
		}
	}
}

// isVersion1CA reports whether a CA, which may be nil, is of X.509 version 1. The components accept such a
// CA, but kubeadm refuses to sign with it: "certificate is not a certificate authority".
func isVersion1CA(ca *x509.Certificate) bool { return ca != nil && ca.Version == 1 }

// checkValidity returns an error if new certificates would be due at once.
func checkValidity(validity, before schema.Duration) error {
	switch {
	case validity == 0:
	case validity <= before:
		return display.Errorf("validity is %s, but renew_before is %s, so every run would renew again; set a longer validity, such as 1825d, or a shorter renew_before", validity, before)
	}
	return schema.Lifetime(validity).Check()
}

// endsWithCA reports whether a certificate lasts as long as its CA, and the signer would not make it
// shorter: then a new one gains nothing.
func (a *RenewCerts) endsWithCA(f, ca kube.Found, now time.Time) bool {
	if !a.signs() || f.Leaf() == nil || ca.Leaf() == nil || now.After(ca.Leaf().NotAfter) {
		return false
	}
	end := ca.Leaf().NotAfter
	return !f.Leaf().NotAfter.Before(end) && !now.Add(cmp.Or(a.Validity.Std(), a.Before.Std())).Before(end)
}

// prepareSigning finds out what kubeadm would know.
func (a *RenewCerts) prepareSigning(ctx context.Context, p engine.Probe, b *basis) (err error) {
	if err := signer.Ready(ctx, p); err != nil {
		return err
	}
	b.version, _ = b.layout.Version() // An unknown version gets the rules of the oldest one.
	if a.lasts = a.Validity.Std(); a.lasts == 0 && a.signs() {
		a.lasts, err = a.usualValidity(ctx, p, *b)
	}
	return err
}

// usualValidity returns the validity in the configuration that kubeadm would get.
func (a *RenewCerts) usualValidity(ctx context.Context, p engine.Probe, b basis) (time.Duration, error) {
	if a.Config != "" {
		config, err := a.chooseConfig(ctx, p, b)
		if err != nil {
			return 0, err
		}
		return validityIn(a.Config, config)
	}
	if answers, err := node.QueryCluster(ctx, p, b.layout, kube.ConfigurationPath); err == nil {
		if config := kube.StoredClusterConfig(answers[0]); len(config) > 0 {
			return validityIn("ConfigMap kube-system/kubeadm-config", config)
		}
	}
	config, _ := diskConfig(b.layout, b.version, a.Before) // there is none for an unknown version
	return validityIn("", config)
}

func validityIn(where string, config []byte) (time.Duration, error) {
	d, err := kube.ConfiguredValidity(config)
	if err != nil {
		return 0, display.Errorf("%s: %w; correct it, or set validity", where, err)
	}
	return cmp.Or(d, year), nil
}

// signingWarnings says what follows from the validity.
func (a *RenewCerts) signingWarnings(found []kube.Found, now time.Time) (warnings []string) {
	var revocable time.Time
	for _, t := range a.targets {
		if t.keepsDates {
			continue
		}
		ca := kube.Find(found, t.CA).Leaf() // authorities has checked it
		end := signer.End(ca, now, a.lasts)
		capped := display.Message("CA %s ends on %s, and so do its new certificates; for the whole %s, first run the playbook extend-ca", t.CA, end.UTC().Format(time.DateOnly), display.Duration(a.lasts))
		if end.Before(now.Add(a.lasts)) && !slices.Contains(warnings, capped) {
			warnings = append(warnings, capped)
		}
		if slices.Contains(t.want.ExtKeyUsage, x509.ExtKeyUsageClientAuth) && end.After(revocable) {
			revocable = end
		}
	}
	if a.Validity != 0 && !revocable.IsZero() {
		warnings = append(warnings, display.Message("client certificates cannot be revoked: whoever gets a copy of one, such as admin.conf, can use it until %s, unless the CA is rotated", revocable.UTC().Format(time.DateOnly)))
	}
	if a.Validity.Std() > year {
		warnings = append(warnings, display.Message("the certificates of kubelets, and the one in kube-apiserver's memory, do not get this validity; keep running Certbook regularly"))
	}
	return warnings
}

// notSigned says which certificates cannot get the validity on this host. It is an error if none can.
func (a *RenewCerts) notSigned(found []kube.Found) (warnings []string, err error) {
	var names []string
	for _, f := range found {
		if a.Validity != 0 && f.External && !f.Absent && kube.Among(a.Names, f.Name) {
			names = append(names, f.Name)
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	text := display.Message("validity does not apply to %s, because the key of the CA is not on this host; ask whoever signs them", strings.Join(names, ", "))
	if !slices.ContainsFunc(found, func(f kube.Found) bool { return a.selects(f) && !f.External && !f.Absent }) {
		return nil, errors.New(text)
	}
	return []string{text}, nil
}

// needsKubeadm reports whether kubeadm issues one of the targets.
func (a *RenewCerts) needsKubeadm() bool {
	return slices.ContainsFunc(a.targets, func(t target) bool { return !t.signed })
}

// signKeepers hands the targets that keep their dates to Certbook's signer. On a host without openssl they
// are left to kubeadm, which gives them new dates.
func (a *RenewCerts) signKeepers(ctx context.Context, p engine.Probe, found []kube.Found, now time.Time) (warnings []string) {
	if !slices.ContainsFunc(a.targets, func(t target) bool { return t.keepsDates }) {
		return nil
	}
	canSign := a.signs() || signer.Ready(ctx, p) == nil // prepareSigning asks in the first case.
	for i := range a.targets {
		t := &a.targets[i]
		if !t.keepsDates {
			continue
		}
		t.keepsDates, t.signed = canSign, canSign
		end := t.Leaf().NotAfter
		caEnd := kube.Find(found, t.CA).Leaf().NotAfter // authorities has checked the CA.
		switch {
		case !canSign && end.Sub(now) > year+day:
			warnings = append(warnings, display.Message("%s is valid until %s, but its successor only as long as kubeadm's configuration says; install openssl to keep that date",
				t.Path, end.UTC().Format(time.DateOnly)))
		case canSign && end.After(caEnd):
			warnings = append(warnings, display.Message("%s is valid until %s, but its successor ends with CA %s on %s",
				t.Path, end.UTC().Format(time.DateOnly), t.CA, caEnd.UTC().Format(time.DateOnly)))
		}
	}
	return warnings
}

// signerFor returns Certbook's signer for a target.
func (a *RenewCerts) signerFor(t target, h engine.Host, ca kube.Found, now time.Time) *issue.Signer {
	own, isElsewhere := a.elsewhere[ca.Name]
	if !isElsewhere {
		own = signer.CA{Cert: ca.Leaf(), Host: h, KeyFile: ca.KeyPath}
	}
	if t.keepsDates {
		return &issue.Signer{CA: own, Dates: pki.DatesOf(t.Leaf())}
	}
	return &issue.Signer{CA: own, Dates: pki.NewDates(now, a.lasts), Template: issue.LikeKubeadm(t.want)}
}

// version returns the version whose rules the new file follows: kubeadm's, or without it the cluster's.
func (a *GenKubeconfig) version(ctx context.Context, p engine.Probe, layout kube.Layout) (kube.Version, error) {
	if a.Signer != byCertbook {
		return node.KubeadmVersion(ctx, p)
	}
	version, _ := layout.Version() // An unknown version gets the rules of the oldest one.
	return version, signer.Ready(ctx, p)
}
