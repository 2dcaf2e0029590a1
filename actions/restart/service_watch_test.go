package restart

import (
	"testing"
	"testing/synctest"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestTimeOfWatch(t *testing.T) {
	const (
		url   = "http://127.0.0.1:8080/healthz"
		never = time.Hour
	)
	for _, c := range []struct {
		name, url               string
		healthyAt, exitsAt, end time.Duration
		failure                 string
	}{
		{"app", "", 0, never, fullWatch, ""},
		{"app", "", 0, 4 * time.Second, 5 * time.Second, "has not stayed up"},
		{"app", url, 0, time.Second, 2 * time.Second, "has not stayed up"},
		{"app", url, 110 * time.Second, never, 110 * time.Second, ""},
		{"app", url, never, never, 2 * time.Minute, "starting"},
		{"app", url, never, 30 * time.Second, 31 * time.Second, "has not stayed up"},
		{"app.timer", "", 0, never, 0, ""},
		{"kubelet", url, 0, never, 0, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, began := hosttest.NewFake(), time.Now()
			unit := nodetest.Systemd(f, c.name)[c.name]
			f.HandleFunc(func(engine.Command) bool { // It sees each command, and handles none.
				if time.Since(began) >= c.exitsAt {
					unit.Invocation = ""
				}
				return false
			}, nil)
			f.Answer(url, func() (engine.Response, error) {
				if time.Since(began) < c.healthyAt {
					return engine.Response{Status: 503, Body: []byte("starting")}, nil
				}
				return engine.Response{Status: 200}, nil
			})
			a := &RestartService{Name: c.name, HealthURL: c.url, Wait: schema.Duration(2 * time.Minute)}
			if err := a.Apply(t.Context(), f); c.failure == "" {
				require.NoError(t, err, c)
			} else {
				require.ErrorContains(t, err, c.failure, c)
			}
			require.Equal(t, c.end, time.Since(began), c)
		})
	}
}
