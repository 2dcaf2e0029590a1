package cli

import (
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestRepairDoesNotWarnOfTheKubeconfigThatItUpdates(t *testing.T) {
	warnings := []string{"/home/ops/.kube/config has an older certificate", "/home/ops/.kube/config2 has an older certificate"}
	steps := map[string][]*engine.StepReport{"m1": {{Warnings: warnings}}}
	require.Equal(t, warnings[1:], withoutWarningsAbout("/home/ops/.kube/config", steps)["m1"][0].Warnings)
	require.Len(t, steps["m1"][0].Warnings, 2, "the report itself keeps it")
}
