package ca

import (
	"context"
	"crypto/x509"
	"fmt"
	"path"
	"slices"
	"time"

	"certbook/actions/internal/backups"
	"certbook/actions/internal/cafiles"
	"certbook/actions/internal/examine"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/pki"
	"certbook/actions/kube/trust"
	"certbook/actions/node"
	"certbook/engine"
)

// readCAs describes the CAs of a host.
type readCAs struct {
	Host    string `yaml:"host" default:"${host.name}" doc:"the host's name in the inventory"`
	Master  bool   `yaml:"master" default:"${'masters' in host.groups}" doc:"whether it is a control-plane node"`
	Backups string `yaml:"backups" default:"/var/backups/certbook" doc:"where backup-dir keeps its copies"`
}

// reading is what readCAs finds.
type reading struct {
	CAs []pki.HostCA `expr:"cas" doc:"each CA of the host, and sa; for choose-cas" json:"cas"`

	Down bool `expr:"down" doc:"whether damaged or expired certificates keep the etcd or the API server of this node from serving" json:"down,omitempty"`

	Impaired bool `expr:"impaired" doc:"whether it is down, or its kubelet, scheduler or controller manager has an expired or rejected certificate" json:"impaired,omitempty"`

	EtcdWorks bool `expr:"etcd_works" doc:"whether this node has such certificates, and its etcd member is healthy anyway" json:"etcd_works,omitempty"`

	EtcdMember bool   `expr:"etcd_member" doc:"whether an etcd member runs on the host" json:"etcd_member"`
	EtcdDir    string `expr:"etcd_dir" examples:"[/etc/ssl/etcd/ssl]" doc:"where the host has the certificates of a Kubespray or KubeKey etcd; empty for any other etcd" json:"etcd_dir"`
}

// ReadCAsSpec describes the action read-cas.
func ReadCAsSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &readCAs{} },
		Outputs: reading{},
		Summary: "describe the CAs of a host and its service account key",
		Doc: `If a certificate is lost or does not match its key, it looks for a copy in
kubeconfigs, backups and replaced files. It also finds files that were moved into a
directory such as pki/old. It changes nothing, and private keys stay on the host.`,
		Example: `- id: own_cas
  action: read-cas`,
	}
}

var _ engine.Validator = (*readCAs)(nil)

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
	pairs, err := cafiles.ReadPairs(ctx, p, layout)
	if err != nil {
		return engine.Result{}, err
	}
	out := reading{EtcdMember: runsEtcd(layout), EtcdDir: string(layout.EtcdDir())}
	var found []kube.Found
	var down outage
	if a.Master {
		examined, err := examine.Host(ctx, p, layout)
		if err != nil {
			return engine.Result{}, err
		}
		found = examined.Found
		down = findOutage(ctx, p, layout, found, pairs, now)
		out.Down = down.stopped[pki.EtcdCA] || down.stopped[pki.ClusterCA]
		out.Impaired = out.Down || stopsAComponent(layout, found, now)
		out.EtcdWorks = down.etcdWorks
	}
	for _, name := range pki.Names {
		own, ok := pairs[name]
		if !ok {
			continue
		}
		h := a.describe(own, layout, now)
		h.Loaded = name == pki.SA && isLoaded(ctx, p, layout, own, now)
		h.Stopped = down.stopped[name]
		h.MustSign = pki.LacksKeyForRepair(layout, found, name)
		if err := describeRotation(ctx, p, own, &h); err != nil {
			return engine.Result{}, err
		}
		h.Obstacle = pki.RotationObstacle(layout, own, len(h.Kept) > 0)
		if !h.Intact() {
			if h.Spare, err = a.spare(ctx, p, layout, own); err != nil {
				return engine.Result{}, err
			}
			if h.Moved, err = cafiles.FindMoved(ctx, p, layout, own); err != nil {
				return engine.Result{}, err
			}
		}
		out.CAs = append(out.CAs, h)
	}
	return engine.Result{Outputs: out}, nil
}

// describe returns what the survey says about a pair.
func (a *readCAs) describe(own pki.Pair, layout kube.Layout, now time.Time) pki.HostCA {
	h := own.Record(a.Host, a.Master)
	switch own.Name {
	case pki.ClusterCA:
		h.Serves = a.Master
	case pki.EtcdCA:
		h.Serves = !layout.Etcd.External || len(layout.EtcdUnits()) > 0
	}
	cert := pki.FirstCert(own.Public)
	dated, _ := layout.File(own.File)
	switch {
	case own.Name == pki.SA: // Its tokens are not on the host, so there is nothing to compare it with.
		h.InUse = true
		dated, _ = layout.File(own.KeyFile)
	case own.Key != nil:
		h.InUse = own.LeafOfKey() != nil
	default:
		h.InUse = own.HasLeafOf(cert)
	}
	h.Written = trust.Stamp(dated.ModTime)
	h.OtherLeaves = own.OtherLeaves()
	stopsServer := func(f kube.Found) bool { return f.Vital && f.Kind == kube.KindPKI && now.After(f.Leaf().NotAfter) }
	h.Expired = pki.InvalidAt(cert, now) || slices.ContainsFunc(own.Leaves, stopsServer)
	return h
}

// isLoaded reports whether the running components have loaded the host's key for service accounts. A component
// that cannot be asked is no evidence.
func isLoaded(ctx context.Context, p engine.Probe, layout kube.Layout, own pki.Pair, now time.Time) bool {
	runtime, err := node.FindRuntime(ctx, p, layout)
	if err != nil {
		return false
	}
	components := []string{kube.APIServer, kube.ControllerManager}
	running, _ := runtime.List(ctx, p, components...)
	var loaded trust.Loaded
	for _, component := range components {
		m, _ := layout.Pods.Component(component)
		uses, _ := node.ProcessUses(ctx, p, running.Of(component), layout, m, now)
		for _, use := range uses {
			loaded.Note(use.Path, use.State)
		}
	}
	return loaded.Has(own.KeyFile)
}

// spare returns a substitute for the public file, or "". Of several copies it is the one that ends last.
func (a *readCAs) spare(ctx context.Context, p engine.Probe, layout kube.Layout, own pki.Pair) (string, error) {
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
	if files, err = backups.WithoutForeign(ctx, p, a.Backups, files); err != nil {
		return "", err
	}
	var best *x509.Certificate
	for _, c := range cafiles.CertificatesIn(files) {
		fitsKey := certificate.HasKeyOf(own.Key, c)
		if own.Key == nil { // Any key will do that is not revoked.
			fitsKey = !own.Order.Revokes(pki.KeyID(c.RawSubjectPublicKeyInfo))
		}
		lastsLonger := best == nil || c.NotAfter.After(best.NotAfter)
		isProven := own.HasLeafOf(c) || own.Key != nil && own.IsInUse(c)
		if fitsKey && lastsLonger && isProven {
			best = c
		}
	}
	return pki.EncodeCert(best), nil
}

// runsEtcd reports whether a host has a member of etcd, as a static pod or as a unit.
func runsEtcd(layout kube.Layout) bool {
	_, hasPod := layout.Pods.Component(kube.Etcd)
	return hasPod || layout.EtcdOnly || layout.Etcd.Unit.Component != ""
}
