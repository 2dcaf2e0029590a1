package ca

import (
	"context"
	"crypto/x509"
	"fmt"
	"path"
	"slices"
	"time"

	"certbook/actions/internal/trust"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// readCAs describes the CAs of a host.
type readCAs struct {
	Host    string `yaml:"host" default:"${host.name}" doc:"the host's name in the inventory"`
	Master  bool   `yaml:"master" default:"${'masters' in host.groups}" doc:"whether it is a master"`
	Backups string `yaml:"backups" default:"/var/backups/certbook" doc:"where backup-dir keeps its copies"`
}

// reading is what readCAs finds.
type reading struct {
	CAs []held `expr:"cas" doc:"each CA of the host, and sa; for choose-cas" json:"cas"`
}

// held is what a host has of a pair.
type held struct {
	Name     string   `yaml:"name" expr:"name" doc:"ca, etcd-ca, front-proxy-ca or sa" json:"name"`
	Host     string   `yaml:"host" expr:"host" examples:"[m1]" doc:"the host" json:"host"`
	Master   bool     `yaml:"master" expr:"master" doc:"whether that is a master" json:"master"`
	File     string   `yaml:"file" expr:"file" examples:"[/etc/kubernetes/pki/ca.crt]" doc:"path of the certificate, or of sa.pub" json:"file"`
	Public   string   `yaml:"public" expr:"public" examples:"['-----BEGIN CERTIFICATE-----']" doc:"its first certificate, or its public keys, as PEM; empty if it is missing or damaged" json:"public"`
	KeyFile  string   `yaml:"key_file" expr:"key_file" examples:"[/etc/kubernetes/pki/ca.key]" doc:"path of the private key" json:"key_file"`
	KeyID    string   `yaml:"key_id" expr:"key_id" examples:"[9f86d081]" doc:"SHA-256 of its public part; empty if it is missing or damaged" json:"key_id"`
	NeedsKey bool     `yaml:"needs_key" expr:"needs_key" doc:"whether that file exists, or a component names it" json:"needs_key"`
	Spare    string   `yaml:"spare" expr:"spare" examples:"['-----BEGIN CERTIFICATE-----']" doc:"if public is lost or does not fit the key: what the host has in its place" json:"spare"`
	Bundle   string   `yaml:"bundle" expr:"bundle" examples:"['-----BEGIN CERTIFICATE-----']" doc:"all certificates or public keys of that file, as PEM" json:"bundle"`
	Kept     []string `yaml:"kept" expr:"kept" examples:"[[9f86d081]]" doc:"the private keys that a rotation keeps on the host, by the SHA-256 of their public parts" json:"kept"`
	Obstacle string   `yaml:"obstacle" expr:"obstacle" examples:"[a unit signs with it]" doc:"why it cannot be rotated on this host; empty if it can" json:"obstacle"`
	InUse    bool     `yaml:"in_use" expr:"in_use" doc:"whether the key, or without one the certificate, has signed a certificate of the host" json:"in_use"`
	Serves   bool     `yaml:"serves" expr:"serves" doc:"whether it is the CA of this host's API server or etcd" json:"serves"`
	Expired  bool     `yaml:"expired" expr:"expired" doc:"whether it has expired, or a certificate of it that these need" json:"expired"`
}

// ReadCAsSpec describes the action read-cas.
func ReadCAsSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &readCAs{} },
		Outputs: reading{},
		Summary: "describe the CAs of a host and its key for service accounts",
		Doc: `If a certificate is lost or does not fit its key, it looks for a copy in kubeconfigs,
backups and replaced files. It changes nothing, and private keys stay on the host.`,
		Example: `- id: own_cas
  action: read-cas`,
	}
}

// Validate implements engine.Validator.
func (a *readCAs) Validate() error {
	if !path.IsAbs(a.Backups) {
		return fmt.Errorf("backups: %q is not an absolute path", a.Backups)
	}
	return nil
}

// Check implements engine.Action.
func (a *readCAs) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	layout, now, err := node.SurveyNow(ctx, p)
	if err != nil {
		return engine.Result{}, err
	}
	if node.Outside(kube.Inventory(layout, nil)) {
		return engine.Result{}, node.WhyOutside(ctx, p)
	}
	pairs, err := readPairs(ctx, p, layout)
	if err != nil {
		return engine.Result{}, err
	}
	out := reading{}
	for _, name := range names {
		own, ok := pairs[name]
		if !ok {
			continue
		}
		h := own.describe(now)
		h.Host, h.Master, h.Serves = a.Host, a.Master, name == clusterCA && a.Master || name == etcdCA && !layout.Etcd.External
		if h.Kept, err = keptKeys(ctx, p, name); err != nil {
			return engine.Result{}, err
		}
		if name == clusterCA {
			h.Obstacle = obstacle(layout, own.file)
		}
		if !h.sound() {
			if h.Spare, err = a.spare(ctx, p, own); err != nil {
				return engine.Result{}, err
			}
		}
		out.CAs = append(out.CAs, h)
	}
	return engine.Result{Outputs: out}, nil
}

func (p pair) describe(now time.Time) held {
	c := parse(p.public)
	stops := func(f kube.Found) bool { return f.Vital && f.Kind == kube.KindPKI && now.After(f.Leaf().NotAfter) }
	return held{Name: p.name, File: p.file, Public: p.public, Bundle: p.bundle.String(), KeyFile: p.keyFile, KeyID: trust.KeyID(p.key), NeedsKey: p.needsKey,
		InUse:   p.name == sa || p.witness() != nil || p.key == nil && p.signedBy(c),
		Expired: invalidAt(c, now) || slices.ContainsFunc(p.leaves, stops)}
}

// spare returns a substitute for the public file, or "". Of several copies it is the one that ends last.
func (a *readCAs) spare(ctx context.Context, p engine.Probe, own pair) (string, error) {
	if own.needsKey && own.key == nil {
		return "", nil
	}
	if own.name == sa {
		return encodeKey(own.key), nil
	}
	patterns := []string{kube.ConfigDir + "/*.conf", path.Join(engine.Workspace{Run: "*", Step: "*"}.Replaced(), own.file)}
	for _, dirs := range []string{"*/*", "*/*/*", "*/*/*/*"} { // RUN/DIRECTORY, and below it pki and etcd
		patterns = append(patterns, path.Join(a.Backups, dirs, path.Base(own.file)))
	}
	files, err := p.ReadFiles(ctx, patterns...)
	var best *x509.Certificate
	for _, f := range files {
		for _, text := range append(embedded(f.Data), f.Data) {
			chain, _ := certificate.ParseChain(text) // empty if it is damaged, too
			for _, c := range chain {
				if own.signedBy(c) && (own.key == nil || certificate.HasKeyOf(own.key, c)) && (best == nil || c.NotAfter.After(best.NotAfter)) {
					best = c
				}
			}
		}
	}
	return encode(best), err
}

// embedded returns the CAs of each cluster in a kubeconfig, and nothing for another file.
func embedded(data []byte) (bundles [][]byte) {
	config, _ := kubeconfig.ParseKubeconfig(data)
	for _, c := range config.Clusters {
		bundles = append(bundles, c.CAData)
	}
	return bundles
}

// sound reports whether the public file can be read, and fits the key if the host needs one.
func (h held) sound() bool { return h.Public != "" && (!h.NeedsKey || fits(h.Public, h.KeyID)) }

// restorable reports whether the host can tell by itself what its public file must be.
func (h held) restorable() bool { return h.Spare != "" || h.KeyID != "" && h.InUse }

// problem says why the pair is not sound.
func (h held) problem() string {
	switch {
	case h.NeedsKey && h.KeyID == "":
		return display.Message("%s on %s is missing or unreadable", h.KeyFile, h.Host)
	case h.Public == "":
		return display.Message("%s on %s is missing or unreadable", h.File, h.Host)
	}
	return display.Message("%s on %s does not match %s", h.KeyFile, h.Host, h.File)
}

// best returns the public file as it is, or else as it can be restored from a copy.
func (h held) best() string {
	if h.sound() {
		return h.Public
	}
	return h.Spare
}

// identity returns the ID of the pair's key, also if the host does not have the private one.
func (h held) identity() string {
	if keys := keysIn(h.best()); h.KeyID == "" && len(keys) > 0 {
		return trust.KeyID(keys[0])
	}
	return h.KeyID
}

// end returns when the best certificate expires; zero if there is none.
func (h held) end() time.Time {
	if c := parse(h.best()); c != nil {
		return c.NotAfter
	}
	return time.Time{}
}
