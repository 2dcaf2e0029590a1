package advice

import (
	"errors"
	"fmt"
	"testing"

	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/stretchr/testify/require"
)

// TestWithout quotes the names of an inventory, which people paste into a shell.
func TestWithout(t *testing.T) {
	require.Equal(t, "--limit '!m1,!m2'", Without([]string{"m1", "m2"}))
	require.Equal(t, `--limit '!m1'\''; reboot; '\'''`, Without([]string{"m1'; reboot; '"}))
}

func TestText(t *testing.T) {
	steps := []Step{{Text: "m1 was left partly changed at step restart: fix it"}, {"then resume the run", "certbook resume 20261124T080000Z-0a1b2c --run-dir /srv/runs"}}
	require.Equal(t, "next: m1 was left partly changed at step restart: fix it\nnext: then resume the run: certbook resume 20261124T080000Z-0a1b2c --run-dir /srv/runs", Text(steps, display.English, 0))
	require.Equal(t, `next: m1 was left partly changed at step
      restart: fix it
next: then resume the run:
      certbook resume 20261124T080000Z-0a1b2c --run-dir /srv/runs`, Text(steps, display.English, 40))
}

// unfitError knows a variable with which the run works.
type unfitError struct{ error }

func (unfitError) WayOut() advice.Advice {
	return advice.Advice{Text: "to do it without kubeadm", Set: "signer=certbook"}
}

func TestNextCommandHasTheWayOut(t *testing.T) {
	rep := &engine.Report{Outcome: engine.OutcomeUnchanged, Err: fmt.Errorf("m1: %w", unfitError{errors.New("too old")})}
	run := Run{Report: rep, Origin: engine.Origin{Invocation: &engine.Invocation{Playbook: "renew", Set: []string{"signer=kubeadm", "force=true"}}}}
	require.Equal(t, []Step{{"to do it without kubeadm", "certbook run renew --set signer=certbook --set force=true"}}, run.Next(nil))
}
