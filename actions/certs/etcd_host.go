package certs

import (
	"slices"

	"certbook/actions/internal/hostio/inrun"
	"certbook/actions/internal/model/catalog"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// onEtcdHost returns the certificates that a host needs if it runs only etcd, and whether the inventory has it for that.
// It returns those of any other host as they are.
func onEtcdHost(p engine.Probe, layout kube.Layout, found []kube.Found) (needed []kube.Found, isEtcdHost bool) {
	isInGroup := inrun.IsEtcdHost(p)
	hasOnlyUnit := layout.Etcd.Unit.Component != "" && node.Outside(found) && !layout.EtcdOnly
	hasKubelet := len(layout.Kubelet.Args) > 0
	switch {
	case hasOnlyUnit && (isInGroup || !hasKubelet): // kubeadm has no files here, and kube.Unmanaged lists those of the unit.
		return nil, isInGroup
	case !layout.EtcdOnly || !isInGroup:
		return found, false
	}
	found = slices.Clone(found)
	for i, f := range found {
		if f.Name == catalog.KubeletServer && !f.Absent && !layout.Exists(layout.Kubelet.Kubeconfig) {
			found[i].Unused = true // This kubelet belongs to no cluster, so it has no clients.
		}
	}
	return found, true
}
