package report_test

import (
	"errors"
	"testing"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

// TestFailures checks that hosts with the same error share a line, and that nothing else is lost.
func TestFailures(t *testing.T) {
	rep := &engine.Report{Order: []string{"m1", "m2", "m3", "m4"}, Hosts: map[string]*engine.HostReport{
		"m1": {Err: errors.New("gate: no quorum\nsee above")}, "m2": {Err: errors.New("disk: full")},
		"m3": {Err: errors.New("gate: no quorum\nsee above")}, "m4": {},
	}}
	require.Empty(t, report.Failures(rep))
	rep.Err = errors.New("m1: gate: no quorum\nsee above\nm2: disk: full\nm3: gate: no quorum\nsee above\nevent log: no space")
	require.Equal(t, "m1, m3: gate: no quorum\nsee above\nm2: disk: full\nevent log: no space", report.Failures(rep))
	require.Equal(t, report.Failures(rep), report.OtherFailures(rep), "a plan has no row for a host without a failed step")
	failed := []*engine.StepReport{{Status: engine.StatusFailed}}
	rep.Steps = map[string][]*engine.StepReport{"m1": failed, "m2": failed, "m3": failed}
	require.Equal(t, "event log: no space", report.OtherFailures(rep))
	rep.Err = errors.New("something else")
	require.Equal(t, "something else", report.Failures(rep))
}
