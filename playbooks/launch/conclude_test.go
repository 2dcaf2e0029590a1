package launch

import (
	"context"
	"testing"
	"time"

	"certbook/actions/certs"
	"certbook/actions/status"
	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

func TestStatusKnowsWhatAnInterruptedRepairHasSeen(t *testing.T) {
	issuer, expired := newIssuer(t), map[string]files{}
	for _, name := range hostNames {
		expired[name] = issuer.filesOf(name, -day, false)
	}
	c := newTrial(t, siteSetting{}, "", expired)
	c.cluster.opt.RunDir += "/new/runs"
	stopsAtFirstRun := func(ctx context.Context, _ *Job, step advice.Step, work Work) (*Result, error) {
		if step.Advice.Verb == advice.VerbRun {
			return nil, ErrInterrupted
		}
		return work(ctx, Control{})
	}

	_, err := c.cluster.Repair(t.Context(), RepairControl{DryRun: true})
	require.NoError(t, err)
	require.NoDirExists(t, c.cluster.opt.RunDir)

	_, err = c.cluster.Repair(t.Context(), RepairControl{Start: stopsAtFirstRun})
	require.ErrorIs(t, err, ErrInterrupted)
	known, errs := status.In(c.cluster.opt.RunDir).All()
	require.Empty(t, errs)
	require.Len(t, known, 1)
	require.Equal(t, certs.Urgent, known[0].Urgency(time.Now()))
}
