package node

import (
	"time"

	"certbook/actions/kube"
	"certbook/engine"
)

// API is the service of a master that its clients notice when it is down.
const API = "API"

// KubeletRestart is how long a kubelet takes to restart until it is healthy.
const KubeletRestart = 2 * time.Second

// KeepsAPI returns the cost of a change that leaves a master's API server running.
func KeepsAPI(takes time.Duration) engine.Cost { return engine.Cost{Takes: takes, Keeps: API} }

// ReplacementCost returns the cost of replacing a certificate. If the API needs it and it is outside its
// dates, the API is down already.
func ReplacementCost(f kube.Found, now time.Time, takes time.Duration) engine.Cost {
	// What a file does to its reader depends neither on the host's other files nor on the site's settings.
	verdict := kube.Layout{}.Verdict(f, f.State(now, 0))
	switch {
	case !verdict.TakesDown(kube.APIServer, kube.Etcd):
		return KeepsAPI(takes)
	case verdict.NeedsDates:
		return engine.Cost{Takes: takes, Restores: API}
	}
	return engine.Cost{} // The processes may still have an earlier file.
}

// RestartCost returns the cost of restarting a component until it is healthy again. The times
// are measured: see "What a renewal costs" in docs/development/lab.md. An API server without its etcd
// member is as good as down.
func RestartCost(component string) engine.Cost {
	switch component {
	case kube.Etcd:
		return engine.Cost{Takes: 9200 * time.Millisecond, Stops: API}
	case kube.APIServer:
		return engine.Cost{Takes: 8100 * time.Millisecond, Stops: API}
	case kube.ControllerManager:
		return KeepsAPI(1300 * time.Millisecond)
	case kube.Scheduler:
		return KeepsAPI(1400 * time.Millisecond)
	}
	return engine.Cost{}
}
