package node

import (
	"context"
	"slices"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/kube"
	"certbook/engine"
)

// PairKeys returns the public keys of certificates with a key file of their own, by its path. A program
// that writes such a pair can be interrupted between the two files.
//
// Deprecated: use PublicKeysOf, which also has the keys in kubeconfigs.
func PairKeys(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found) (map[string][]byte, error) {
	var pairs []kube.Found
	usual := kube.UsualKeys()
	all := true
	for _, f := range found {
		if f.KeyFile != f.Path && f.KeyFile != "" && len(f.Chain) > 0 && layout.Exists(f.KeyFile) {
			pairs = append(pairs, f)
			all = all && slices.Contains(usual, f.KeyFile)
		}
	}
	if len(pairs) == 0 || !all {
		return PublicKeysOf(ctx, p, layout, pairs)
	}
	return p.PublicKeys(ctx, usual...) // a check has already asked for them
}

// Kubectl returns the command for one request to the API; server is "" for the one in the kubeconfig.
//
// Deprecated: no action uses it any more.
func Kubectl(p engine.Probe, kubeconfig, server, verb, url string, body []byte) engine.Command {
	return kubeapi.Client{Host: p, Kubeconfig: kubeconfig, Server: server}.Request(verb, url, body)
}
