package certs

import (
	"context"

	"certbook/actions/internal/hostio/clusterview"
	"certbook/actions/internal/hostio/quorum"
	"certbook/actions/internal/hostio/startup"
	"certbook/actions/internal/model/trust"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// A cluster may be out of order although all components use good certificates. This file has what a check asks about that.

const kubeletUnit = "kubelet"

// kubeletIfDown returns a use that is not proven if the host's kubelet is not running. Static pods go on without it, so
// nothing else shows that. A stopped kubelet also gets a finding; one that keeps exiting is explained by preflight.
func kubeletIfDown(ctx context.Context, p engine.Probe, layout kube.Layout) ([]node.Use, []engine.Finding) {
	if !layout.Exists(layout.Kubelet.Kubeconfig) {
		return nil, nil
	}
	unit, err := node.ShowUnit(ctx, p, kubeletUnit)
	hasUnit := err == nil && unit.Load != "not-found" // Some hosts start it without systemd.
	if !hasUnit || unit.Active == "active" {
		return nil, nil
	}
	uses := []node.Use{{Component: kubeletUnit, Path: layout.Kubelet.Kubeconfig, State: string(kube.NotProven), Reason: "it is not running"}}
	if unit.Active == "inactive" {
		return uses, []engine.Finding{startup.KubeletStopped()}
	}
	return uses, nil
}

// causesElsewhere reports a load balancer that is down, and other masters for which this one waits.
func causesElsewhere(ctx context.Context, p engine.Probe, layout kube.Layout, view trust.View) []engine.Finding {
	switch {
	case view.Answered():
		return clusterview.Balancer(ctx, p, layout)
	case quorum.IsOnlyMaster(ctx, p) && quorum.IsAlone(ctx, p, layout):
		return clusterview.AwaitedMasters(ctx, p, layout)
	}
	return nil
}
