package launch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
)

func TestATimerAnswersNoQuestionOfAPerson(t *testing.T) {
	rest := &engine.Report{Steps: map[string][]*engine.StepReport{
		"m1": {{ID: "ask", Action: "confirm", Status: engine.StatusPlanned}},
		"m2": {{ID: "ask", Action: "confirm", Status: engine.StatusSkipped}, {ID: "conf", Action: "write-file", Status: engine.StatusPlanned}},
	}}
	require.True(t, faults{isAttended: true}.leavesQuestion(rest))
	require.True(t, faults{isAttended: true, confirmed: []string{"m2/ask"}}.leavesQuestion(rest))
	require.False(t, faults{isAttended: true, confirmed: []string{"m1/ask"}}.leavesQuestion(rest))
	require.False(t, faults{}.leavesQuestion(rest))
}
