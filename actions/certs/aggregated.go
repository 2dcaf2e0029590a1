package certs

import (
	"slices"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// warnOfAggregatedAPIs adds a warning to the last check of a host on which a timer has replaced the in-memory certificate
// of kube-apiserver. A person reads that warning in the plan, but nobody reads the plan of a timer.
func warnOfAggregatedAPIs(steps []*engine.StepReport) {
	endsSoon := func(c Certificate) bool {
		return c.Path == "" && slices.Contains(c.UsedBy, kube.APIServer) && c.State != string(kube.OK)
	}
	var last *engine.StepReport
	wasDue, isDue := false, false
	for _, step := range steps {
		if e, isCheck := step.Outputs.(Expiry); isCheck && e.Trust.Unattended {
			last, isDue = step, slices.ContainsFunc(e.Certificates, endsSoon)
			wasDue = wasDue || isDue
		}
	}
	if !wasDue || isDue {
		return
	}
	warning := display.Message("the in-memory certificate of kube-apiserver was due; " +
		"also restart metrics-server and other aggregated API servers: their loopback certificates expire too")
	if !slices.Contains(last.Warnings, warning) {
		last.Warnings = append(slices.Clip(last.Warnings), warning)
	}
}
