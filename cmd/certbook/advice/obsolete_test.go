package advice

import (
	"fmt"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestNoAdviceToResumeAnObsoleteRun(t *testing.T) {
	err := fmt.Errorf("drop_files: %w", &engine.ObsoleteError{What: "run something else"})
	rep := &engine.Report{Outcome: engine.OutcomePartial, Err: err, Order: []string{"m1"}, Hosts: map[string]*engine.HostReport{"m1": {Err: err}}}
	require.Empty(t,
		Run{Report: rep, Origin: engine.Origin{Invocation: &engine.Invocation{}}, Dir: t.TempDir()}.Next(nil))
}
