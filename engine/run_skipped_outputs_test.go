package engine_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSkippedStepsHaveEmptyOutputs(t *testing.T) {
	for code, want := range map[string]string{
		"len(steps.x.have) > 0":                      "false",
		`join(steps.x.names, ",")`:                   "",
		"hosts.m1.steps.x.count + 1":                 "1",
		"len(steps.many.count)":                      "0",
		"steps.x.count ?? 7":                         "7",
		"steps.x.count != nil && steps.x.count == 0": "false",
	} {
		w := newWorld()
		rep := w.run(t, one(`  - {id: x, action: look, when: 'false'}
  - {id: many, action: look, each: [1, 2], when: 'false'}
  - {id: y, action: put, with: {key: a, value: '<${`+code+`}>'}}
`))
		require.NoError(t, rep.Err, code)
		require.Equal(t, "<"+want+">", w.keys["m1/a"], code)
	}
}

func TestSkippedIsNotUnreachable(t *testing.T) {
	for _, when := range []string{"true", "false"} {
		w := newWorld()
		w.fail["m2 dial"] = -1
		rep := w.run(t, `plays:
- {name: p, hosts: [m1, m2], on_failure: continue, steps: [{id: x, action: look, when: '`+when+`'}]}
- {name: q, hosts: m1, steps: [{id: y, action: put, when: hosts.m2.steps.x.count == 0, with: {key: a}}]}
`)
		require.ErrorContains(t, rep.Err, "step x has no outputs on m2: its status is unreachable")
		require.Empty(t, w.keys)
	}
}
