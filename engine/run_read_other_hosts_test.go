package engine_test

import (
	"context"
	"maps"
	"slices"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// observer notes which other hosts a step can read.
type observer struct{ all, active *[]string }

func (a *observer) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	others := viewOf(p).OtherHosts
	masters := others(ctx, func(groups []string, _ bool) bool { return slices.Contains(groups, "masters") })
	for _, probe := range masters {
		if _, changes := probe.(engine.Host); changes {
			panic("another host can be changed")
		}
	}
	*a.all = slices.Sorted(maps.Keys(masters))
	*a.active = slices.Sorted(maps.Keys(others(ctx, func(_ []string, active bool) bool { return active })))
	return engine.Result{}, nil
}

func TestOtherHostsCanBeRead(t *testing.T) {
	const plays = `plays:
- {name: first, hosts: masters, on_failure: continue, steps: [{id: a, action: put, with: {key: a}}]}
- {name: second, hosts: m1, steps: [{id: b, action: observe}, {id: c, action: observe}]}
`
	for name, c := range map[string]struct {
		limit, fails string
		plan         bool
		all, active  []string
		connections  int
	}{
		"all take part":     {all: []string{"m2", "m3"}, active: []string{"m2", "m3"}, connections: 3},
		"one has failed":    {fails: "m3 set a", all: []string{"m2", "m3"}, active: []string{"m2"}, connections: 3},
		"left out":          {limit: "m1", all: []string{"m2", "m3"}, connections: 3},
		"in a plan":         {limit: "m1", plan: true, all: []string{"m2", "m3"}, connections: 3},
		"excluded by name":  {limit: "!m3", all: []string{"m2"}, active: []string{"m2"}, connections: 2},
		"cannot be reached": {limit: "m1", fails: "m3 dial", all: []string{"m2"}, connections: 2},
	} {
		t.Run(name, func(t *testing.T) {
			var all, active []string
			books, w := compiler(t, plays), newWorld()
			books.Registry["observe"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &observer{&all, &active} }}
			books.Run.Plan = c.plan
			if c.limit != "" {
				books.Limit = schema.Hosts{{Value: c.limit}}
			}
			w.fail[c.fails] = -1
			plan, err := books.Compile()
			require.NoError(t, err)
			w.runner().Run(t.Context(), plan, engine.Origin{})
			require.Equal(t, c.all, all)
			require.Equal(t, c.active, active)
			require.Equal(t, c.connections, w.closed, "each host has one connection, which is closed")
		})
	}
}
