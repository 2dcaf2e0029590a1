package engine

import (
	"maps"
	"slices"

	"certbook/schema"
)

// The log names the steps at always_after_host before a host is changed. So it shows which of them a run has
// missed, even if the documents of that run have changed since.

// cleanupSteps returns the IDs of the steps at always_after_host that have to follow this step on its host.
func (s *stepRun) cleanupSteps() []string {
	if s.inFinally() {
		return nil
	}
	var ids []string
	for _, step := range stepsOn(s.h.name, s.play.Finally) {
		isAtPlace := step.placed != nil && step.placed.place == schema.AlwaysAfterHost
		if isAtPlace && !step.placed.opens() && step.Off == "" {
			ids = append(ids, step.ID)
		}
	}
	return ids
}

// MissedCleanup returns, by host, the steps at always_after_host that have failed or were never reached after
// the operation had begun to work on that host. A step that has failed with on_error: warn is not among them.
func (p *Past) MissedCleanup() map[string][]string {
	missed := map[string][]string{}
	for name, h := range p.state().hosts {
		for _, playName := range slices.Sorted(maps.Keys(h.plays)) {
			play := h.plays[playName]
			for _, id := range play.cleanup {
				step := h.steps[id]
				hasRun := step != nil && step.status != "" && step.ResultAt > play.cleanupDueAt
				if !hasRun {
					missed[name] = append(missed[name], id)
				}
			}
		}
	}
	return missed
}
