package engine_test

import (
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func playWithOn(on string) string {
	return "vars: {gateway: m3}\nplays: [{name: p, hosts: [m1, m2], steps: [{id: a, action: look, on: '" + on + "'}]}]"
}

func TestAnExpressionChoosesTheMachineOfAStep(t *testing.T) {
	for on, want := range map[string]string{
		"${groups.masters[1]}": "m2",
		"${vars.gateway}":      "m3",
		"m${1 + 2}":            "m3",
		`${"controller"}`:      "controller",
	} {
		require.Equal(t, want, compile(t, playWithOn(on)).Plays[0].Steps[0].On, on)
	}
}

func TestAStepHasOneMachineThatIsKnownBeforeTheRun(t *testing.T) {
	for on, want := range map[string]string{
		"${host.name}":      `on: this is "m2" for m2, but "m1" for another host of the play`,
		"${groups.masters}": "on: want the name of one host",
		`${"m4"}`:           `on: no host "m4"`,
		"${item}":           "a step has one machine, so write a step for each",
		"${vars.nothing}":   "nothing",
	} {
		_, err := compiler(t, playWithOn(on)).Compile()
		messages := complaints(t, err)
		require.Len(t, messages, 1, on)
		require.Contains(t, messages[0], want, on)
	}
}

func TestTheMachineOfAStepDoesNotDependOnTheLimit(t *testing.T) {
	c := compiler(t, playWithOn("${host.name}"))
	c.Limit = schema.Hosts{{Value: "m1"}}
	_, err := c.Compile()
	require.ErrorContains(t, err, "for another host of the play")
}
