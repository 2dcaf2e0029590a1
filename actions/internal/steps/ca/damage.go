package ca

import (
	"context"
	"time"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// examine returns the certificates of a master with their faults, as a check finds them.
func examine(ctx context.Context, p engine.Probe, layout kube.Layout) ([]kube.Found, error) {
	found := kube.Inventory(layout, nil)
	public, err := node.PublicKeysOf(ctx, p, layout, found)
	if err != nil {
		return nil, err
	}
	return kubeapi.ConfirmRights(ctx, p, layout, kube.Examine(layout, found, public)), nil
}

// stoppedServers reports whether certificates keep a master's etcd and its API server from serving, by the names of
// their CAs. An API server goes on with the certificates that it has loaded, so it is asked.
func stoppedServers(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found, now time.Time) map[string]bool {
	api, _ := layout.Pods.Component(kube.APIServer)
	return map[string]bool{
		pki.EtcdCA:    pki.StopsEtcd(found, now),
		pki.ClusterCA: pki.StopsAPIServer(found, now) && node.HealthProblem(ctx, p, node.Authorities(layout, api), api.HealthURLs()...) != "",
	}
}
