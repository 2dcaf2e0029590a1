package ca

import (
	"context"
	"crypto/x509"
	"fmt"
	"path"
	"slices"
	"time"

	"certbook/actions/internal/pki"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/actions/node"
	"certbook/engine"
)

// readCAs describes the CAs of a host.
type readCAs struct {
	Host    string `yaml:"host" default:"${host.name}" doc:"the host's name in the inventory"`
	Master  bool   `yaml:"master" default:"${'masters' in host.groups}" doc:"whether it is a master"`
	Backups string `yaml:"backups" default:"/var/backups/certbook" doc:"where backup-dir keeps its copies"`
}

// reading is what readCAs finds.
type reading struct {
	CAs []pki.HostCA `expr:"cas" doc:"each CA of the host, and sa; for choose-cas" json:"cas"`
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
	for _, name := range pki.Names {
		own, ok := pairs[name]
		if !ok {
			continue
		}
		h := own.describe(now)
		h.Host, h.Master, h.Serves = a.Host, a.Master, name == pki.ClusterCA && a.Master || name == pki.EtcdCA && !layout.Etcd.External
		if h.Kept, err = KeptKeys(ctx, p, name); err != nil {
			return engine.Result{}, err
		}
		if name == pki.ClusterCA {
			h.Obstacle = obstacle(layout, own.File)
		}
		if !h.Intact() {
			if h.Spare, err = a.spare(ctx, p, own); err != nil {
				return engine.Result{}, err
			}
		}
		out.CAs = append(out.CAs, h)
	}
	return engine.Result{Outputs: out}, nil
}

func (p Pair) describe(now time.Time) pki.HostCA {
	c := pki.FirstCert(p.Public)
	stops := func(f kube.Found) bool { return f.Vital && f.Kind == kube.KindPKI && now.After(f.Leaf().NotAfter) }
	return pki.HostCA{Name: p.Name, File: p.File, Public: p.Public, Bundle: p.Bundle.String(), KeyFile: p.KeyFile, KeyID: pki.KeyID(p.Key), NeedsKey: p.NeedsKey,
		InUse:   p.Name == pki.SA || p.witness() != nil || p.Key == nil && p.signedBy(c),
		Expired: pki.InvalidAt(c, now) || slices.ContainsFunc(p.leaves, stops)}
}

// spare returns a substitute for the public file, or "". Of several copies it is the one that ends last.
func (a *readCAs) spare(ctx context.Context, p engine.Probe, own Pair) (string, error) {
	if own.NeedsKey && own.Key == nil {
		return "", nil
	}
	if own.Name == pki.SA {
		return pki.EncodeKey(own.Key), nil
	}
	patterns := []string{kube.ConfigDir + "/*.conf", path.Join(engine.Workspace{Run: "*", Step: "*"}.Replaced(), own.File)}
	for _, dirs := range []string{"*/*", "*/*/*", "*/*/*/*"} { // RUN/DIRECTORY, and below it pki and etcd
		patterns = append(patterns, path.Join(a.Backups, dirs, path.Base(own.File)))
	}
	files, err := p.ReadFiles(ctx, patterns...)
	var best *x509.Certificate
	for _, f := range files {
		for _, text := range append(EmbeddedCAs(f.Data), f.Data) {
			chain, _ := certificate.ParseChain(text) // empty if it is damaged, too
			for _, c := range chain {
				if own.signedBy(c) && (own.Key == nil || certificate.HasKeyOf(own.Key, c)) && (best == nil || c.NotAfter.After(best.NotAfter)) {
					best = c
				}
			}
		}
	}
	return pki.EncodeCert(best), err
}

// EmbeddedCAs returns the CAs of each cluster in a kubeconfig, and nothing for another file.
func EmbeddedCAs(data []byte) (bundles [][]byte) {
	config, _ := kubeconfig.ParseKubeconfig(data)
	for _, c := range config.Clusters {
		bundles = append(bundles, c.CAData)
	}
	return bundles
}
