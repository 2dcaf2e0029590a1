package actions

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"certbook/engine"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestEveryWaitIsTagged(t *testing.T) {
	noWaits := []string{
		"before", "ca_before", "kubelet_before", "memory_before",
		"validity", "keep_for", "max_lease_age", "max_clock_skew",
	}
	for name, spec := range Registry(Context{}) {
		for _, field := range reflect.VisibleFields(spec.Arguments()) {
			argument := field.Tag.Get("yaml")
			isDuration := argument != "" && field.Type == reflect.TypeFor[schema.Duration]()
			if isDuration && !slices.Contains(noWaits, argument) {
				require.Regexp(t, `^[1-9]\d*$`, field.Tag.Get("waits"), "%s of %s needs the tag waits", argument, name)
				require.Len(t, field.Index, 1, "the engine does not look for waits in embedded structs")
			}
		}
	}
}

func TestNoDefaultCutsAWaitShort(t *testing.T) {
	const (
		waits    = "action: wait-for, with: {argv: [ask], within: 40m}"
		computes = `action: wait-for, with: {argv: [ask], within: "${run.failed ? '1m' : '40m'}"}`
		runs     = "action: run-command, with: {argv: [ask]}"
	)
	for name, c := range map[string]struct {
		source, step, ssh string
		minutes           float64
	}{
		"no wait":            {step: runs, minutes: 10},
		"written wait":       {step: waits, minutes: 40},
		"computed wait":      {step: computes, minutes: 40},
		"shipped timeout":    {source: "<", step: waits + ", timeout: 20m", minutes: 40},
		"the user's timeout": {step: waits + ", timeout: 10m", minutes: 10},
		"command_timeout":    {step: runs, ssh: "command_timeout: 30m", minutes: 30},
	} {
		text := "{version: 1, name: mine, plays: [{name: one, hosts: all, steps: [{id: a, " + c.step + "}]}]}"
		book, err := schema.ParsePlaybook(&schema.Source{Name: c.source + "mine.yaml", Data: []byte(text)})
		require.NoError(t, err)
		text = "{version: 1, hosts: {m1}, ssh: {" + c.ssh + "}}"
		inventory, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte(text)})
		require.NoError(t, err)
		plan, err := engine.Compiler{Registry: Registry(Context{}), Playbook: book, Inventory: inventory}.Compile()
		require.NoError(t, err)

		var deadline time.Time
		host := hosttest.NewFake()
		host.Handle("ask", func(ctx context.Context, _ engine.Command) (engine.Output, error) {
			deadline, _ = ctx.Deadline()
			return engine.Output{}, nil
		})
		runner := engine.Runner{
			Dial: func(context.Context, string) (engine.Machine, error) { return host, nil },
			Emit: func(engine.Event) error { return nil },
			Now:  time.Now,
		}
		runner.Run(t.Context(), plan, engine.Origin{})
		require.InDelta(t, c.minutes, time.Until(deadline).Minutes(), 1, name)
	}
}
