package restart

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestWaitFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t)
		port := &WaitFor{Port: "127.0.0.1:8443", Within: schema.Duration(time.Minute)}
		require.ErrorContains(t, port.Apply(t.Context(), n), "(waited 1m0s)")
		time.AfterFunc(10*time.Second, func() { n.Serve("127.0.0.1:8443", func() ([][]byte, error) { return nil, errors.New("not TLS") }) })
		nodetest.RunStep(t, port, n)

		url := &WaitFor{URL: "http://127.0.0.1:8080/ready", Within: schema.Duration(time.Minute)}
		n.Respond(url.URL, 503, "starting")
		require.ErrorContains(t, url.Apply(t.Context(), n), "status 503: starting")
		time.AfterFunc(10*time.Second, func() { n.Answer(url.URL, nodetest.Healthy) })
		nodetest.RunStep(t, url, n)

		runs := 0
		var ready atomic.Bool
		n.Handle("ready", func(context.Context, engine.Command) (engine.Output, error) {
			if runs++; !ready.Load() {
				return engine.Output{Code: 1, Stderr: []byte("starting")}, nil
			}
			return engine.Output{}, nil
		})
		program := &WaitFor{Argv: []string{"ready"}, Within: schema.Duration(time.Minute)}
		res, err := program.Check(t.Context(), n)
		require.NoError(t, err)
		require.Len(t, res.Changes, 1)
		require.Zero(t, runs, "a plan does not run it")
		require.ErrorContains(t, program.Apply(t.Context(), n), "starting")
		time.AfterFunc(10*time.Second, func() { ready.Store(true) })
		nodetest.RunStep(t, program, n)
	})
}
