package diagnosis

import (
	"slices"

	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/trust"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// withForeignWorkers gives each worker that has another CA than the masters one finding, in place of all others. No run
// can mend such a worker, because only its owner may say that it is to trust this cluster. It also marks them, so that the
// runs of the route leave them out. [trust.ForeignWorkers] tells such a worker from one with a single damaged file.
func withForeignWorkers(hosts []Host) []Host {
	var model []trust.Host
	for _, h := range hosts {
		model = append(model, h.inTrustModel())
	}
	foreign := trust.ForeignWorkers(model)
	hosts = slices.Clone(hosts)
	for i, h := range hosts {
		if !slices.Contains(foreign, h.Name) {
			continue
		}
		what := display.Message("this worker has another CA than the masters, so it refuses them, and they refuse it")
		fix := advice.Manual(display.Message("if the worker belongs to another cluster, remove it from the inventory; otherwise join it again: " +
			"'kubeadm reset' there, then what 'kubeadm token create --print-join-command' prints on a master"))
		hosts[i].isForeign = true
		hosts[i].Findings = []engine.Finding{engine.Finding{Code: codes.CADamaged, What: what}.With(fix)}
	}
	return hosts
}
