package advice_test

import (
	"errors"
	"fmt"
	"testing"

	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/stretchr/testify/require"
)

func TestOnlyTheSameWorkRepeatsItsFlags(t *testing.T) {
	typed := []string{"add_sans=[a]", "force=true", "ignore_window=true", "restart=manifest"}
	scope := advice.Scope{
		Hosts: []string{"-i", "inv"}, Without: "!m3",
		Settings: func(string) advice.Settings { return advice.Settings{Set: typed} },
	}
	require.Equal(t, "certbook run extend-ca -i inv --set restart=manifest", scope.Complete(advice.Run(advice.Extend)).Command())
	timer := display.Message("This machine has no timer that renews certificates. To install one, use 'certbook install-timer'.")
	require.Contains(t, scope.Text(display.English, timer), "'certbook install-timer -i inv --set restart=manifest'")

	earlier := advice.Run(advice.Renew, typed...)
	earlier.Limit = "m1"
	require.Equal(t, "certbook run renew --set force=false --set 'add_sans=[a]' --set ignore_window=true -i inv --set restart=manifest --limit m1",
		scope.Again(earlier, "force=false").Command())
}

func TestErrorsCarryTheirNextSteps(t *testing.T) {
	resume, rollback := advice.Resume("R").After("finish it"), advice.Rollback("R")
	first := advice.WithNext(errors.New("it has failed\nnext: this is the output of a program"), resume)
	err := errors.Join(fmt.Errorf("m1: %w", first), advice.WithNext(errors.New("m2 too"), rollback))
	require.Contains(t, err.Error(), "\nnext: finish it: certbook resume R\n")

	problems, steps := advice.SplitNext(err)
	require.Equal(t, "m1: it has failed\nnext: this is the output of a program\nm2 too", problems)
	require.Equal(t, []advice.Advice{resume, rollback}, steps)
}
