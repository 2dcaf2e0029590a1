package engine_test

import (
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestFindings checks the findings at the end of a run: those of a read-only action
// replace its earlier ones, and none fails a step.
func TestFindings(t *testing.T) {
	w := newWorld()
	w.keys["m1/a"], w.keys["m1/b"], w.keys["m1/c"] = "bad", "bad", "bad"
	rep := w.run(t, one(`  - {id: before, action: find, with: {key: a}}
  - {id: mend, action: put, with: {key: a}}
  - {id: home, action: try, with: {key: b}}
  - {id: other_home, action: try, with: {key: c}}
  - {id: after, action: find, with: {key: a}}
  - {id: again, action: try, with: {key: c}}
`))
	require.NoError(t, rep.Err)
	require.Equal(t, engine.OutcomeOK, rep.Outcome)
	require.Equal(t, []engine.Finding{{Code: "try", What: "b is bad", Cure: "mend b"}, {Code: "try", What: "c is bad", Cure: "mend c"}}, rep.Hosts["m1"].Findings)
	told := 0
	for _, e := range w.events {
		told += len(e.Findings)
	}
	require.Equal(t, 4, told, "each is in the log where it was found")
}
