package main

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/cmd/internal/fleet"
)

func TestRolloutCountsTheWarningsOfEachSite(t *testing.T) {
	s := state{Rollout: &fleet.Rollout{Members: []fleet.Member{{Name: "a", Site: "seoul"}, {Name: "b", Site: "seoul"}, {Name: "c"}}}}
	ends := func(cluster string, warnings ...string) {
		s.keepWarnings(cluster, resultOf(fleet.Report{Warnings: warnings}, fleet.Wave{}))
	}
	ends("a", "it lacks a hook")
	ends("a", "it lacks a hook", "restart metrics-server")
	ends("a")
	ends("b", "restart metrics-server")
	ends("c")
	assert.Equal(t, map[string][]string{"the worker of site seoul has printed warnings (3); read its output": {"a", "b"}}, s.warnings())
}
