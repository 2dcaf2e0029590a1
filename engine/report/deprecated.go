package report

import "certbook/engine"

// NotNow returns the reasons of the closed gates on some hosts, even of those that have held no work back.
//
// Deprecated: Use [HeldBack].
func NotNow(rep *engine.Report, hosts []string) []string {
	var closed []engine.Hold
	for _, host := range hosts {
		for _, step := range rep.Steps[host] {
			if step.Postponed != "" {
				closed = append(closed, engine.Hold{Host: host, Reason: step.Postponed})
			}
		}
	}
	return reasonsOf(rep, closed)
}
