package cli

import (
	"slices"
	"strings"

	"certbook/engine"
)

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

// withoutPreview returns a command line without the --set that gives a variable the previewed time.
func withoutPreview(argv []string, at string) []string {
	for i := 1; i < len(argv); i++ {
		if argv[i-1] == "--set" && strings.Contains(argv[i], at) {
			return withoutPreview(slices.Concat(argv[:i-1], argv[i+1:]), at)
		}
	}
	return argv
}
