package certs

import (
	"context"
	"path"
	"slices"

	"certbook/actions/internal/model/trust"
	"certbook/actions/kube"
	"certbook/engine"
)

// usualKeys returns the files with private keys on a master that kubeadm has made.
func usualKeys() []string {
	list := append(kube.UsualKeys(), kube.DefaultCertificatesDir+"/sa.key", kube.DefaultKubeletPKI+"/kubelet-client-current.pem", kube.ConfigDir+"/kubelet.conf")
	for _, c := range kube.AllIssued() {
		if c.Kubeconfig() {
			list = append(list, path.Join(kube.ConfigDir, c.Name))
		}
	}
	return list
}

// publicKeys returns the public keys of all private ones, by their paths. On most masters that is the
// request which Expected has made.
func publicKeys(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found) (map[string][]byte, error) {
	paths := usualKeys()
	for _, f := range append(slices.Clip(found), kube.Found{KeyFile: trust.AccountsKey(layout)}) {
		if layout.Exists(f.KeyFile) && !slices.Contains(paths, f.KeyFile) {
			paths = append(paths, f.KeyFile)
		}
	}
	if !slices.ContainsFunc(paths, layout.Exists) {
		return nil, nil
	}
	return p.PublicKeys(ctx, paths...)
}
