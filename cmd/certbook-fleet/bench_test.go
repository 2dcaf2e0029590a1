//go:build bench

package main

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/lab/temporal"

	"github.com/stretchr/testify/require"
)

// cost is that of one rollout.
type cost struct {
	took, server, workers time.Duration // the last two are CPU time
	events, histories     int
	longest, largest      int // history, in events and bytes
}

// TestCostOfRollouts measures what Temporal adds. Server and workers are real; the work on the clusters is
// simulated, and takes no time.
func TestCostOfRollouts(t *testing.T) {
	const few, many = 500, 5000
	costs := map[int]cost{}
	for _, n := range []int{few, many} {
		require.True(t, t.Run(fmt.Sprint(n), func(t *testing.T) {
			c := measure(t, n)
			costs[n] = c
			t.Logf("%d clusters: %s; CPU of the server %s, of the workers %s; %d events in %d histories, at most %d events and %d KiB",
				n, c.took.Round(time.Second), c.server.Round(time.Second/10), c.workers.Round(time.Second/10), c.events, c.histories, c.longest, c.largest>>10)
			require.Less(t, c.longest, 10240, "where Temporal warns")
			require.Less(t, c.largest, 10<<20, "where Temporal warns")
		}))
	}
	a, b := costs[few], costs[many]
	require.Less(t, b.events/many, 3*a.events/few/2, "events for each cluster")
	require.Less(t, (b.server+b.workers)/many, 2*(a.server+a.workers)/few, "CPU for each cluster")
}

func measure(t *testing.T, n int) (c cost) {
	server, err := temporal.Start(t.Context(), t.TempDir(), t.Output())
	require.NoError(t, err)
	t.Cleanup(server.Kill)
	const sites = "ab"
	var names []string
	for i := range n {
		names = append(names, fmt.Sprintf("%c%d", sites[i%len(sites)], i))
	}
	w, sim := newWorld(t, server, clusters(names...)+persistent+"waves: [{selector: {name: a0}}, {parallel: 20}]\n"), &simulation{}
	for _, name := range sites {
		w.serve(w.site(string(name), sim))
	}
	started, before := time.Now(), ownCPU(t)
	w.run(0, "start", "--absent-after", "20s") // a busy server loses some deliveries, which are repeated after that time
	require.NoError(t, w.client.GetWorkflow(t.Context(), fleetID(w.name), "").Get(t.Context(), nil))
	c.took, c.workers = time.Since(started), ownCPU(t)-before
	require.Len(t, w.ends(fleet.Complete).changed(), n)
	require.Len(t, sim.begun(), n)
	for _, h := range w.histories() {
		c.histories, c.events = c.histories+1, c.events+len(h.Events)
		c.longest, c.largest = max(c.longest, len(h.Events)), max(c.largest, h.Size())
	}
	server.Kill()
	c.server = server.Cmd.ProcessState.UserTime() + server.Cmd.ProcessState.SystemTime()
	return c
}

func ownCPU(t *testing.T) time.Duration {
	var usage syscall.Rusage
	require.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
