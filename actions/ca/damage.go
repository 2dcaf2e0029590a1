package ca

import (
	"context"
	"time"

	"certbook/actions/internal/quorum"
	"certbook/actions/kube"
	"certbook/actions/kube/catalog"
	"certbook/actions/kube/pki"
	"certbook/actions/node"
	"certbook/engine"
)

// outage says which servers of a master are out of service because of its files.
type outage struct {
	stopped   map[string]bool // Its keys are the names of the CAs of etcd and of the API server.
	etcdWorks bool            // The master's files are damaged, but its member of etcd is healthy, and will see the restored files.
}

// findOutage asks the servers of a master whose files are damaged, because a process goes on with the files that it
// has loaded. pairs are the master's CAs and its key for service accounts.
func findOutage(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found, pairs map[string]pki.Pair, now time.Time) outage {
	accounts, hasAccounts := pairs[pki.SA]
	accountsAreDamaged := hasAccounts && !accounts.Record("", true).Intact()
	verdicts := pki.JudgeAll(layout, found, now)
	if !accountsAreDamaged && !verdicts.StopMaster() {
		return outage{}
	}
	isDown := func(component string) bool {
		m, _ := layout.Pods.Component(component) // A component that the host lacks has no URL to fail.
		return node.HealthProblem(ctx, p, nil, m.HealthURLs()...) != ""
	}
	etcdIsDown := isDown(kube.Etcd)
	return outage{
		stopped:   map[string]bool{pki.EtcdCA: etcdIsDown || verdicts.TakeDown(kube.Etcd), pki.ClusterCA: isDown(kube.APIServer)},
		etcdWorks: !etcdIsDown && !quorum.MountIsRemoved(ctx, p, layout),
	}
}

// stopsAComponent reports whether a component of the control plane, or the kubelet, needs a certificate with which no
// handshake succeeds.
func stopsAComponent(layout kube.Layout, found []kube.Found, now time.Time) bool {
	for _, f := range found {
		isIgnored := f.Name == catalog.KubeletConf && layout.IgnoresKubeletConf(found, now)
		if !isIgnored && layout.Verdict(f, f.State(now, 0)).Effect == catalog.StopsNow {
			return true
		}
	}
	return false
}
