package gate

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBreakLockTakesOnlyTheLeaseOfARunThatHasEndedHere(t *testing.T) {
	s := &leaseServer{}
	f := s.host()
	takes(t, f, clusterLock("ann@ctl", "20260102T030405Z-aaaaaa"))
	next := clusterLock("ann@ctl", "20260102T030500Z-bbbbbb")
	next.by.Break = true
	_, err := next.Check(t.Context(), f)
	require.ErrorContains(t, err, "the cluster is locked by")

	next.by.Resumable = func(string) bool { return true }
	res, err := next.Check(t.Context(), f)
	require.NoError(t, err)
	require.Contains(t, res.Warnings[0], "took over the cluster's lock from run 20260102T030405Z-aaaaaa")
}
