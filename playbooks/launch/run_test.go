package launch

import (
	"os"
	"testing"
	"time"

	"certbook/engine"
	"certbook/engine/history"

	"github.com/stretchr/testify/require"
)

// TestOutcomes also repeats each call with its ID, which must start nothing.
func TestOutcomes(t *testing.T) {
	const touch, fail = "{id: a, action: run-command, with: {argv: [touch, a]}}", "{id: b, action: assert, with: {that: false}}"
	for want, steps := range map[Outcome]string{
		NotDue:      "{id: a, action: assert, with: {that: true}}",
		Changed:     touch,
		Postponed:   "{id: w, action: postpone, with: {reason: later}}, " + touch,
		Waiting:     "{id: a, action: assert, with: {that: false, attention: true}}",
		Offline:     touch,
		Busy:        touch,
		Failed:      fail,
		Manual:      touch + ", " + fail,
		Interrupted: touch,
	} {
		t.Run(string(want), func(t *testing.T) {
			dir, root := t.TempDir(), t.TempDir()
			require.NoError(t, os.WriteFile(dir+"/p.yaml", []byte("version: 1\nname: p\nplays: [{name: p, hosts: all, steps: ["+steps+"]}]"), 0o600))
			job, err := New(Options{Documents: Documents{Root: root}, RunDir: dir}).Load(t.Context(), dir+"/p.yaml")
			require.NoError(t, err)
			stop, started := make(chan struct{}), 0
			ctl := Control{ID: history.NewID(time.Now()), Stop: stop, Events: func(e engine.Event) {
				if e.Kind == engine.RunStarted {
					started++
				}
			}}
			run := func() {
				r, err := job.Run(t.Context(), ctl)
				require.NoError(t, err)
				require.Equal(t, want, r.Outcome, r.Err)
			}
			switch want {
			case Offline:
				require.NoError(t, os.Remove(root))
			case Interrupted:
				close(stop)
			case Busy:
				_, err := job.Run(t.Context(), Control{Events: func(e engine.Event) {
					if e.Kind == engine.PlayStarted {
						run()
					}
				}})
				require.NoError(t, err)
			}
			run()
			run()
			require.Equal(t, 1, started)
			_, err = job.Run(t.Context(), Control{ID: "../elsewhere"})
			require.ErrorIs(t, err, ErrInvalid)
		})
	}
}
