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

// outage says which servers of a master are out of service because of its files.
type outage struct {
	stopped   map[string]bool // Its keys are the names of the CAs of etcd and of the API server.
	etcdWorks bool            // The master's files are damaged, but its member of etcd is still healthy.
}

// findOutage asks the servers of a master whose files are damaged, because a process goes on with the files that it
// has loaded. pairs are the master's CAs and its key for service accounts.
func findOutage(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found, pairs map[string]pki.Pair, now time.Time) outage {
	accounts, hasAccounts := pairs[pki.SA]
	accountsAreDamaged := hasAccounts && !accounts.Record("", true).Intact()
	if !accountsAreDamaged && !pki.StopsMaster(found, now) {
		return outage{}
	}
	isDown := func(component string) bool {
		m, _ := layout.Pods.Component(component) // A component that the host lacks has no URL to fail.
		return node.HealthProblem(ctx, p, nil, m.HealthURLs()...) != ""
	}
	etcdIsDown := isDown(kube.Etcd)
	return outage{
		stopped:   map[string]bool{pki.EtcdCA: etcdIsDown || pki.StopsEtcd(found, now), pki.ClusterCA: isDown(kube.APIServer)},
		etcdWorks: !etcdIsDown,
	}
}
