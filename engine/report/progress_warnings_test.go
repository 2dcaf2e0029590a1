package report

import (
	"strings"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestProgressPrintsALongWarningOnce(t *testing.T) {
	var out strings.Builder
	p := Progress{W: &out}
	paragraph := strings.Repeat("long ", 40) + "text"
	for _, host := range []string{"m1", "m1", "m2"} {
		p.Emit(engine.Event{Kind: engine.StepOK, Host: host, Step: "renew", Warnings: []string{paragraph}})
	}
	require.Equal(t, 1, strings.Count(out.String(), paragraph))
	require.Regexp(t, `m2 +renew +warning +the same as for m1\n$`, out.String())
}
