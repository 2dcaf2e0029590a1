package ca

import (
	"context"
	"crypto/x509"
	"fmt"
	"path"
	"slices"
	"time"

	"certbook/actions/internal/model/pki"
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

	Down bool `expr:"down" doc:"whether damaged or expired certificates keep the etcd or the API server of this master from serving" json:"down,omitempty"`

	EtcdMember bool   `expr:"etcd_member" doc:"whether a member of etcd runs on the host" json:"etcd_member"`
	EtcdDir    string `expr:"etcd_dir" examples:"[/etc/ssl/etcd/ssl]" doc:"where the host has the certificates of an etcd of Kubespray or KubeKey; empty for any other etcd" json:"etcd_dir"`
}

// ReadCAsSpec describes the action read-cas.
func ReadCAsSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &readCAs{} },
		Outputs: reading{},
		Summary: "describe the CAs of a host and its key for service accounts",
		Doc: `If a certificate is lost or does not fit its key, it looks for a copy in kubeconfigs,
backups and replaced files. It also finds files that were moved into a folder such as
pki/old. It changes nothing, and private keys stay on the host.`,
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
	out := reading{EtcdMember: runsEtcd(layout), EtcdDir: string(layout.EtcdDir())}
	var found []kube.Found
	var stopped map[string]bool
	if a.Master {
		if found, err = examine(ctx, p, layout); err != nil {
			return engine.Result{}, err
		}
		stopped = stoppedServers(ctx, p, layout, found, now)
		out.Down = stopped[pki.EtcdCA] || stopped[pki.ClusterCA]
	}
	for _, name := range pki.Names {
		own, ok := pairs[name]
		if !ok {
			continue
		}
		h := a.describe(own, layout, now)
		h.Stopped = stopped[name]
		h.MustSign = pki.LacksKeyForRepair(layout, found, name)
		if err := describeRotation(ctx, p, own, &h); err != nil {
			return engine.Result{}, err
		}
		h.Obstacle = rotationObstacle(layout, own, len(h.Kept) > 0)
		if !h.Intact() {
			if h.Spare, err = a.spare(ctx, p, layout, own); err != nil {
				return engine.Result{}, err
			}
			if h.Moved, err = findMoved(ctx, p, layout, own); err != nil {
				return engine.Result{}, err
			}
		}
		out.CAs = append(out.CAs, h)
	}
	return engine.Result{Outputs: out}, nil
}

// describe returns what the survey says about a pair.
func (a *readCAs) describe(own Pair, layout kube.Layout, now time.Time) pki.HostCA {
	h := pki.HostCA{
		Name:     own.Name,
		Host:     a.Host,
		Master:   a.Master,
		File:     own.File,
		Public:   own.Public,
		Bundle:   own.Bundle.String(),
		KeyFile:  own.KeyFile,
		KeyID:    pki.KeyID(own.Key),
		NeedsKey: own.NeedsKey,
		Order:    own.Order,
	}
	switch own.Name {
	case pki.ClusterCA:
		h.Serves = a.Master
	case pki.EtcdCA:
		h.Serves = !layout.Etcd.External || len(layout.EtcdUnits()) > 0
	}
	cert := pki.FirstCert(own.Public)
	switch {
	case own.Name == pki.SA: // Its tokens are not on the host, so there is nothing to compare it with.
		h.InUse = true
	case own.Key != nil:
		h.InUse = own.leafOfKey() != nil
	default:
		h.InUse = own.hasLeafOf(cert)
	}
	stopsServer := func(f kube.Found) bool { return f.Vital && f.Kind == kube.KindPKI && now.After(f.Leaf().NotAfter) }
	h.Expired = pki.InvalidAt(cert, now) || slices.ContainsFunc(own.leaves, stopsServer)
	return h
}

// spare returns a substitute for the public file, or "". Of several copies it is the one that ends last.
func (a *readCAs) spare(ctx context.Context, p engine.Probe, layout kube.Layout, own Pair) (string, error) {
	if own.NeedsKey && own.Key == nil {
		return "", nil
	}
	if own.Name == pki.SA {
		return pki.EncodeKey(own.Key), nil
	}
	patterns := []string{kube.ConfigDir + "/*.conf", path.Join(engine.Workspace{Run: "*", Step: "*"}.Replaced(), own.File)}
	for _, dirs := range []string{"*/*", "*/*/*", "*/*/*/*"} { // A backup is RUN/DIRECTORY, and may have pki/etcd below it.
		patterns = append(patterns, path.Join(a.Backups, dirs, path.Base(own.File)))
	}
	files, err := p.ReadFiles(ctx, slices.Concat(patterns, layout.MovedCopies(own.File), []string{own.File})...)
	if err != nil {
		return "", err
	}
	var best *x509.Certificate
	for _, c := range certificatesIn(files) {
		fitsKey := own.Key == nil || certificate.HasKeyOf(own.Key, c)
		lastsLonger := best == nil || c.NotAfter.After(best.NotAfter)
		isProven := own.hasLeafOf(c) || own.Key != nil && own.isInUse(c)
		if fitsKey && lastsLonger && isProven {
			best = c
		}
	}
	return pki.EncodeCert(best), nil
}

// isInUse reports whether the host shows no other CA than this one in use: it has no certificate left that the CA
// should have signed, or it trusts the CA beside another one, as after a rotation by hand.
func (p Pair) isInUse(ca *x509.Certificate) bool {
	return len(p.leaves) == 0 || p.Bundle.Index(pki.KeyID(ca.RawSubjectPublicKeyInfo)) >= 0
}

// certificatesIn returns the certificates of PEM files, and the CAs of kubeconfigs.
func certificatesIn(files []engine.File) (certs []*x509.Certificate) {
	for _, f := range files {
		for _, text := range append(EmbeddedCAs(f.Data), f.Data) {
			chain, _ := certificate.ParseChain(text) // The chain is empty if the text is damaged or something else.
			certs = append(certs, chain...)
		}
	}
	return certs
}

// EmbeddedCAs returns the CAs of each cluster in a kubeconfig, and nothing for another file.
func EmbeddedCAs(data []byte) (bundles [][]byte) {
	config, _ := kubeconfig.ParseKubeconfig(data)
	for _, c := range config.Clusters {
		bundles = append(bundles, c.CAData)
	}
	return bundles
}
