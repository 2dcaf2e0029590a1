package restart

import (
	"slices"
	"strings"

	"certbook/actions/kube"
	"certbook/engine"
)

// includesKubelet reports whether one of the restarted units is the kubelet.
func includesKubelet(units []engine.Change) bool {
	return slices.ContainsFunc(units, func(unit engine.Change) bool {
		return strings.TrimSuffix(unit.Subject, ".service") == "kubelet"
	})
}

// onlyControlPlane reports whether all restarted static pods are components of the control plane.
func onlyControlPlane(pods []engine.Change) bool {
	isOther := func(pod engine.Change) bool { return !slices.Contains(kube.Components(), pod.Subject) }
	return !slices.ContainsFunc(pods, isOther)
}
