package restart

import (
	"path"
	"slices"
	"strings"

	"certbook/actions/kube"
	"certbook/engine"
)

// includesKubelet reports whether one of the restarted units is the kubelet.
func includesKubelet(units []engine.Change) bool {
	return slices.ContainsFunc(units, func(unit engine.Change) bool {
		return strings.TrimSuffix(unit.Subject, ".service") == "kubelet" && unit.Before[readsKey] == ""
	})
}

// readsKey is the detail of a kubelet's restart that says that it was not only for its certificates. The playbook rollback
// only knows those, so it has to repeat the step itself.
const readsKey = "reads"

// markOwnFiles sets that detail if the step names other files than the kubelet's certificates, or none.
func (a *RestartService) markOwnFiles(change *engine.Change) {
	isOther := func(file string) bool {
		return path.Base(file) != "kubelet.conf" && path.Ext(file) != ".crt" && path.Ext(file) != ".pem"
	}
	if len(a.Reads) == 0 || slices.ContainsFunc(a.Reads, isOther) {
		change.Before[readsKey] = "other files"
	}
}

// onlyControlPlane reports whether all restarted static pods are components of the control plane.
func onlyControlPlane(pods []engine.Change) bool {
	isOther := func(pod engine.Change) bool { return !slices.Contains(kube.Components(), pod.Subject) }
	return !slices.ContainsFunc(pods, isOther)
}
