package engine_test

import (
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func playWithOn(on string) string {
	return "vars: {gateway: m3}\nplays: [{name: p, hosts: [m1, m2], steps: [{id: a, action: look, on: '" + on + "'}]}]"
}

const otherHost = `${host.name == "m1" ? "m2" : "m1"}`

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
		otherHost:           `on: this is "m1" for m2, but "m2" for another host of the play`,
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
	c := compiler(t, playWithOn(otherHost))
	c.Limit = schema.Hosts{{Value: "m1"}}
	_, err := c.Compile()
	require.ErrorContains(t, err, "for another host of the play")
}
