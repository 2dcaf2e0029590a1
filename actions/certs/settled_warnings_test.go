package certs

import (
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestOutputsLoseAWarningThatTheRunHasSettled(t *testing.T) {
	var proofs Proofs
	proofs.Cluster.Warnings = []string{"updated", "forgotten"}
	step := &engine.StepReport{Outputs: proofs, Warnings: []string{"forgotten"}}
	dropSettledWarnings([]*engine.StepReport{step})
	require.Equal(t, []string{"forgotten"}, step.Outputs.(Proofs).Cluster.Warnings)
}
