package renew

import (
	"cmp"
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/signer"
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
	year = 365 * day // kubeadm's default validity
)

// signingTakes is about how long it takes to create a key and to sign a certificate.
const signingTakes = 400 * time.Millisecond

// signs reports whether Certbook signs, and not kubeadm.
func (a *RenewCerts) signs() bool { return a.Signer == byCertbook || a.Validity != 0 }

// checkValidity returns an error if new certificates would be due at once.
func checkValidity(validity, before schema.Duration) error {
	switch {
	case validity == 0:
	case validity <= before:
		return display.Errorf("validity is %s, but renew_before is %s, so every run would renew again; set a longer validity, such as 1825d, or a shorter renew_before", validity, before)
	case validity.Std() < day:
		return display.Errorf("validity is %s, which is less than a day; m means minutes: for five years, write 1825d", validity)
	}
	return nil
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
	b.version, _ = b.layout.Version() // no fact holds for an unknown one
	if a.lasts = a.Validity.Std(); a.lasts == 0 {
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

// signCopies does the work of onCopies without kubeadm.
func (a *RenewCerts) signCopies(ctx context.Context, h engine.Host, b basis) error {
	if err := a.removeScratch(ctx, h); err != nil { // of an interrupted attempt
		return err
	}
	for _, t := range a.targets {
		if err := t.sign(ctx, h, b, a.workspace.Scratch(), a.lasts); err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
	}
	if err := a.judgeCopies(ctx, h, b.layout); err != nil {
		return err
	}
	return a.installCopies(ctx, h)
}

// sign writes a new key and the wanted certificate, at the target's paths below a directory.
func (t *target) sign(ctx context.Context, h engine.Host, b basis, dir string, validity time.Duration) error {
	ca := kube.Find(kube.Inventory(b.layout, nil), t.CA)
	if ca.Leaf() == nil {
		return errors.New(unreadableCA(ca))
	}
	fresh, keyFile := path.Join(dir, t.Path), path.Join(dir, t.KeyPath)
	if t.Kind == kube.KindKubeconfig {
		keyFile = fresh + ".key"
	}
	key, err := signer.NewKey(ctx, h, keyFile, t.algorithm)
	if err != nil {
		return err
	}
	cert, err := signer.CA{Cert: ca.Leaf(), Host: h, KeyFile: ca.KeyPath}.Issue(ctx, t.template(), key, b.now, validity)
	if err != nil {
		return err
	}
	if err := h.WriteFile(ctx, fresh, t.file(b.layout, ca.Chain, cert), engine.FileOptions{}); err != nil || t.Kind != kube.KindKubeconfig {
		return err
	}
	_, err = h.Exec(ctx, engine.Script("put the key into "+t.Name, embedKeyScript, h.Path(fresh), h.Path(keyFile)))
	return err
}

// sign writes the kubeconfig fresh as 'kubeadm kubeconfig user' does.
func (a *GenKubeconfig) sign(ctx context.Context, h engine.Host, layout kube.Layout, id identity, fresh string) error {
	now, err := h.Now(ctx)
	if err != nil {
		return err
	}
	t := target{
		algorithm: kube.CommonAlgorithm(kube.Inventory(layout, nil)),
		want:      &x509.Certificate{Subject: pkix.Name{CommonName: id.name, Organization: id.organizations}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}},
	}
	t.Name, t.Kind, t.CA, t.Path = a.Name, kube.KindKubeconfig, "ca", fresh
	return t.sign(ctx, h, basis{layout: layout, now: now}, "/", year)
}

// version returns the version whose rules the new file follows: kubeadm's, or without it the cluster's.
func (a *GenKubeconfig) version(ctx context.Context, p engine.Probe, layout kube.Layout) (kube.Version, error) {
	if a.Signer != byCertbook {
		return node.KubeadmVersion(ctx, p)
	}
	version, _ := layout.Version() // no fact holds for an unknown one
	return version, signer.Ready(ctx, p)
}
