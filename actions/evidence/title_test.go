package evidence

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTitleOnlyCoversWhatWasRenewed(t *testing.T) {
	run := renewal(3)
	run.Report.Steps["m1"] = run.Report.Steps["m1"][:1]
	require.Equal(t, "20 certificates renewed on m2, m3", run.view().Title)

	run.Origin.Playbook, run.Origin.Undoes = "rollback", "20261123T080000Z-0a1b2c"
	require.Equal(t, "Run of rollback on m1, m2, m3", run.view().Title)
	require.Equal(t, "42 certificates, 20 of them restored", run.view().Tally)
}
