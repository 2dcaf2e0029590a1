package engine_test

import (
	"context"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// fetcher reads a secret of another host.
type fetcher struct {
	From string `yaml:"from" doc:"the host"`
}

func (a *fetcher) Check(context.Context, engine.Probe) (engine.Result, error) {
	return engine.Result{Changes: []engine.Change{{Subject: "key"}}}, nil
}

func (a *fetcher) Apply(ctx context.Context, h engine.Host) error {
	_, err := h.(engine.Peers).ReadSecretOf(ctx, a.From, "/key")
	return err
}

func TestPeersAreHostsOfTheRun(t *testing.T) {
	for _, from := range []string{"m3", "controller", "nobody"} {
		c := compiler(t, "plays: [{name: p, hosts: m1, steps: [{id: a, action: put, on: controller, with: {key: a}}, {id: b, action: fetch, with: {from: "+from+"}}]}]\n")
		c.Registry = engine.Registry{"put": c.Registry["put"], "fetch": {New: func(engine.Workspace) engine.Action { return &fetcher{} }}}
		plan, err := c.Compile()
		require.NoError(t, err)
		require.ErrorContains(t, newWorld().runner().Run(t.Context(), plan, engine.Origin{}).Err, `this run is not connected to "`+from)
	}
}
