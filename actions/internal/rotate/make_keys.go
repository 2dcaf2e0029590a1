package rotate

import (
	"context"
	"crypto/x509"
	"fmt"
	"path"
	"time"

	"certbook/actions/internal/ca"
	"certbook/actions/internal/issue"
	"certbook/actions/internal/pki"
	"certbook/actions/internal/signer"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// makeKeys creates the new keys of a rotation, and their certificates.
type makeKeys struct {
	Rotations []pki.Rotation  `yaml:"rotations" required:"true" examples:"[[{name: ca, from: m1}]]" doc:"the output rotations of plan-rotation"`
	Validity  schema.Duration `yaml:"validity" default:"3650d" doc:"how long a new CA is valid"`
	Host      string          `yaml:"host" default:"${host.name}" doc:"the host's name in the inventory"`
}

// MakeKeysSpec describes the action make-keys.
func MakeKeysSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &makeKeys{} },
		Effect:  engine.Prepares,
		Verb:    "generate",
		Object:  "file",
		Summary: "create the new keys of a rotation, on the host that signs",
		Doc: `openssl creates a key of the same kind as the old one in /var/lib/certbook/rotation.
A new CA has the old one's name, and a serial number in its subject that says which
key it replaces. Nobody trusts it before rotate-files. Other hosts are not changed.`,
		Example: Example + `
- id: new_keys
  action: make-keys
  with: {rotations: "${steps.course.rotations}"}`,
	}
}

var _ engine.Applier = (*makeKeys)(nil)

// Validate implements engine.Validator.
func (a *makeKeys) Validate() error {
	if v := a.Validity.Std(); v < 366*day || v > 100*366*day {
		return display.Errorf("a new CA must be valid for more than a year and at most a hundred, not %s; ten years are 3650d", display.Duration(v))
	}
	return nil
}

// drafted returns the successor of the rotation's old key that a host has made, if it has the key too.
func drafted(ctx context.Context, p engine.Probe, r pki.Rotation) (m pki.Member, ok bool, err error) {
	files, err := p.ReadFiles(ctx, draft(r.Name))
	if err != nil || len(files) == 0 {
		return m, false, err
	}
	if m = pki.FirstMember(string(files[0].Data)); !m.Replaces(pki.FirstMember(r.Other).ID) {
		return m, false, nil
	}
	keys, err := p.PublicKeys(ctx, pki.KeptKey(r.Name, m.ID))
	return m, pki.KeyID(keys[pki.KeptKey(r.Name, m.ID)]) == m.ID, err
}

// missing returns the rotations whose new key this host has yet to make.
func (a *makeKeys) missing(ctx context.Context, p engine.Probe) (list []pki.Rotation, err error) {
	for _, r := range a.Rotations {
		if r.From != a.Host || r.Target != "" {
			continue
		}
		_, ok, err := drafted(ctx, p, r)
		if err != nil {
			return nil, err
		}
		if !ok {
			list = append(list, r)
		}
	}
	return list, nil
}

// Check implements engine.Action.
func (a *makeKeys) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	list, err := a.missing(ctx, p)
	for _, r := range list {
		res.Changes = append(res.Changes, engine.Change{Subject: draft(r.Name), From: "missing", To: "a new key", Cost: engine.Cost{Takes: keyTakes}})
	}
	return res, err
}

const day = 24 * time.Hour

// keyTakes is about how long it takes to create a key and to sign a certificate.
const keyTakes = 400 * time.Millisecond

// Apply implements engine.Applier.
func (a *makeKeys) Apply(ctx context.Context, h engine.Host) error {
	list, err := a.missing(ctx, h)
	for _, r := range list {
		if err := a.make(ctx, h, r); err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
	}
	return err
}

func (a *makeKeys) make(ctx context.Context, h engine.Host, r pki.Rotation) error {
	old, file := pki.FirstMember(r.Other), path.Join(pki.KeysDir, r.Name+".new")
	key, err := signer.NewKeyLike(ctx, h, file, old.Key)
	if err != nil {
		return err
	}
	public := "# " + pki.Mark(old.ID) + "\n" + pki.EncodeKey(key)
	if r.Name != pki.SA {
		if public, err = a.certify(ctx, h, old, file, key); err != nil {
			return err
		}
	}
	if _, err := h.Exec(ctx, engine.Command{Argv: []string{"mv", "-f", "--", h.Path(file), h.Path(pki.KeptKey(r.Name, pki.KeyID(key)))}}); err != nil {
		return err
	}
	return h.WriteFile(ctx, draft(r.Name), []byte(public), engine.FileOptions{})
}

// certify returns the certificate of a new CA. Its subject differs from the old one's, because openssl
// tries only one CA of a name.
func (a *makeKeys) certify(ctx context.Context, h engine.Host, old pki.Member, file string, key []byte) (string, error) {
	now, err := h.Now(ctx)
	if err != nil {
		return "", err
	}
	t := &x509.Certificate{Subject: old.Cert.Subject, DNSNames: old.Cert.DNSNames, NotBefore: now.Add(-signer.Backdate), NotAfter: now.Add(a.Validity.Std()),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: old.Cert.KeyUsage | x509.KeyUsageCertSign}
	t.Subject.SerialNumber = pki.Mark(old.ID)
	fresh, err := signer.SelfSign(ctx, h, file, t, key)
	if err != nil {
		return "", err
	}
	return pki.EncodeCert(fresh), nil
}

// forgetKeys removes the keys that a finished rotation has kept.
type forgetKeys struct {
	Names []string `yaml:"names" required:"true" examples:"[[ca]]" doc:"the output names of plan-rotation"`
}

// ForgetKeysSpec describes the action forget-keys.
func ForgetKeysSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &forgetKeys{} },
		Effect:  engine.Prepares,
		Verb:    "remove",
		Object:  "file",
		Summary: "remove the keys that a finished rotation has kept",
		Doc: `Removes the files of these pairs in /var/lib/certbook/rotation. It fails while the host
trusts both keys of a rotation, because then either may be needed.`,
		Example: `- id: forget
  action: forget-keys
  with: {names: [ca]}`,
	}
}

var _ engine.Applier = (*forgetKeys)(nil)

// Validate implements engine.Validator.
func (a *forgetKeys) Validate() error { return pki.CheckNames(a.Names) }

// Check implements engine.Action.
func (a *forgetKeys) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	layout, pairs, err := ca.Survey(ctx, p)
	if err != nil {
		return res, err
	}
	for _, name := range a.Names {
		own := pairs[name]
		if file, _ := layout.File(own.File); own.Bundle.Stage() != "" && !file.Pending {
			return res, display.Errorf("%s still has both keys of a rotation; finish with: %s", own.File, pki.RotateCommand(pki.StageDrop, name))
		}
		files, err := p.ReadFiles(ctx, path.Join(pki.KeysDir, name+".*"))
		if err != nil {
			return res, err
		}
		for _, f := range files {
			res.Changes = append(res.Changes, engine.Change{Subject: f.Path, From: "kept", To: "removed", Cost: engine.Cost{Takes: ca.WriteTakes}})
		}
	}
	return res, nil
}

// Apply implements engine.Applier.
func (a *forgetKeys) Apply(ctx context.Context, h engine.Host) error {
	res, err := a.Check(ctx, h)
	if err != nil {
		return err
	}
	var files []string
	for _, c := range res.Changes {
		files = append(files, c.Subject)
	}
	return issue.Destroy(ctx, h, files...)
}
