package cli

import "certbook/engine"

// previewedTime returns the time at which a plan has judged a maintenance window, or "" if that was the present.
func previewedTime(rep *engine.Report) string {
	for _, host := range rep.Order {
		for _, step := range rep.Steps[host] {
			if at, _ := step.PublicOutputs()["preview"].(string); at != "" && step.Action == "maintenance-window" {
				return at
			}
		}
	}
	return ""
}
