package restart

import (
	"context"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/cri"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// What differs from the restart that node.RestartCost is measured for; see docs/development/lab.md.
const (
	usualGrace   = 5 * time.Second
	kubeletGrace = 30 * time.Second // for a pod whose manifest is moved away
	dockerDelay  = 7 * time.Second  // such a kubelet notices later, and such an API server starts more slowly
	backOff      = 15 * time.Second // the kubelet waits if it has restarted the container within backOffFor
	backOffFor   = 10 * time.Minute
)

// cost returns the cost of restarting a component on this host. An API server uses all of its grace.
func (a *RestartContainer) cost(ctx context.Context, p engine.Probe, c node.Containers, m kube.Manifest, running cri.Container) engine.Cost {
	cost := node.RestartCost(m.Component)
	if m.Unit != "" || cost.Takes == 0 {
		return cost
	}
	moved := a.Method == "manifest" || c.Tool == ""
	if m.Component == kube.APIServer {
		cost.Takes += map[bool]time.Duration{false: a.Grace.Std(), true: kubeletGrace}[moved] - usualGrace
		if c.Runtime.Kind == kube.Docker {
			cost.Takes += dockerDelay
		}
	}
	if running.Attempt > 0 && !moved {
		if now, err := p.Now(ctx); err == nil && now.Sub(running.StartedAt) < backOffFor {
			cost.Takes += backOff
			cost.Delay = display.Message("The kubelet delays containers that were restarted in the last ten minutes.")
		}
	}
	return cost
}
