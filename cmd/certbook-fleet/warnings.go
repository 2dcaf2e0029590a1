package main

import (
	"cmp"

	"certbook/cmd/internal/fleet"
	"certbook/schema/display"
)

// A warning may quote hosts and documents. So the worker prints it, and the rollout only counts it.

// keepWarnings stores how many warnings a task has had. They are not added up, because a run repeats those of its plan.
func (s *state) keepWarnings(cluster string, result taskResult) {
	if result.Warnings == 0 {
		return
	}
	if s.Warnings == nil {
		s.Warnings = map[string]int{}
	}
	s.Warnings[cluster] = result.Warnings
}

// warnings returns a sentence for each site that has printed warnings, with the clusters that they are about.
func (s state) warnings() map[string][]string {
	counts, clusters := map[string]int{}, map[string][]string{}
	for _, m := range s.Members {
		if site := cmp.Or(m.Site, fleet.DefaultSite); s.Warnings[m.Name] > 0 {
			counts[site] += s.Warnings[m.Name]
			clusters[site] = append(clusters[site], m.Name)
		}
	}
	sentences := map[string][]string{}
	for site, count := range counts {
		sentences[display.Message("the worker of site %s has printed warnings (%d); read its output", site, count)] = clusters[site]
	}
	return sentences
}
