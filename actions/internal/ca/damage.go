package ca

import (
	"context"
	"time"

	"certbook/actions/internal/kubeapi"
	"certbook/actions/internal/pki"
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

// isDown reports whether certificates keep a master's etcd or API server from serving. An API server goes on with
// the certificates that it has loaded, so it is asked.
func isDown(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found, now time.Time) bool {
	if pki.StopsEtcd(found, now) {
		return true
	}
	api, _ := layout.Pods.Component(kube.APIServer)
	return pki.StopsAPIServer(found, now) && node.HealthProblem(ctx, p, node.Authorities(layout, api), api.HealthURLs()...) != ""
}
