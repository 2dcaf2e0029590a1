package gate

import (
	"context"
	"errors"
	"testing"
	"time"

	"certbook/engine"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

const lockedPlaybook = `version: 1
name: locked
plays:
  - {name: lock, hosts: m1, steps: [{id: lock, action: lock-cluster}]}
  - {name: work, hosts: masters, serial: 1, steps: [{id: work, action: work}]}
`

// work is an action that calls a function of the test.
type work struct{ do func() }

func (w *work) Check(context.Context, engine.Probe) (engine.Result, error) {
	w.do()
	return engine.Result{}, nil
}

// lockedRun is a run of the real engine on two control-plane nodes, whose time only passes when the test says so.
type lockedRun struct {
	*testing.T
	server *leaseServer
	hosts  map[string]*hosttest.Fake
	asleep chan chan struct{} // The goroutine that renews the Lease sends the channel that wakes it.
	wake   chan struct{}
	events []engine.Event
}

func newLockedRun(t *testing.T) *lockedRun {
	s := &leaseServer{}
	return &lockedRun{T: t, server: s, asleep: make(chan chan struct{}), hosts: map[string]*hosttest.Fake{"m1": s.host(), "m2": s.host(), "elsewhere": s.host()}}
}

// run calls one of the functions on each node.
func (r *lockedRun) run(onNodes ...func()) *engine.Report {
	book, err := schema.ParsePlaybook(&schema.Source{Name: "locked.yaml", Data: []byte(lockedPlaybook)})
	require.NoError(r, err)
	hosts, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte("version: 1\nhosts: {m1: {}, m2: {}}\ngroups: {masters: {hosts: [m1, m2]}}\n")})
	require.NoError(r, err)
	next := func() {
		onNodes[0]()
		onNodes = onNodes[1:]
	}
	plan, err := engine.Compiler{Playbook: book, Inventory: hosts, Run: engine.RunInfo{ID: "20260102T030405Z-aaaaaa"}, Registry: engine.Registry{
		"lock-cluster": LockClusterSpec(engine.Locking{Owner: "ann@ctl"}),
		"work":         {New: func(engine.Workspace) engine.Action { return &work{next} }},
	}}.Compile()
	require.NoError(r, err)
	runner := &engine.Runner{
		Dial:  func(_ context.Context, name string) (engine.Machine, error) { return r.hosts[name], nil },
		Emit:  func(e engine.Event) error { r.events = append(r.events, e); return nil },
		Now:   func() time.Time { now, _ := r.hosts["elsewhere"].Now(r.Context()); return now },
		Sleep: r.sleep,
	}
	return runner.Run(r.Context(), plan, engine.Origin{})
}

func (r *lockedRun) sleep(ctx context.Context, _ time.Duration) error {
	wake := make(chan struct{})
	select {
	case r.asleep <- wake:
	case <-ctx.Done():
	}
	select {
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// pause lets time pass without a renewal, as if the controller were suspended.
func (r *lockedRun) pause(d time.Duration) {
	for _, h := range r.hosts {
		h.Advance(d)
	}
}

// pass lets time pass, and waits for each renewal that is due in it.
func (r *lockedRun) pass(d time.Duration) {
	if r.wake == nil {
		r.wake = <-r.asleep
	}
	for range d / renewInterval {
		r.pause(renewInterval)
		close(r.wake)
		r.wake = <-r.asleep
	}
}

// outage makes all API servers refuse connections for some time.
func (r *lockedRun) outage(d time.Duration) {
	r.server.down = "connection refused"
	r.pass(d)
	r.server.down = ""
}

func (r *lockedRun) requireLocked() {
	_, err := clusterLock("bob@other", "20260102T040000Z-bbbbbb").Check(r.Context(), r.hosts["elsewhere"])
	require.ErrorContains(r, err, "the cluster is locked by ann@ctl")
}

func TestLeaseOutlivesTheNodeThatTookIt(t *testing.T) {
	r := newLockedRun(t)
	rep := r.run(r.requireLocked, func() {
		r.hosts["m1"].Handle("kubectl", func(context.Context, engine.Command) (engine.Output, error) {
			return engine.Output{}, errors.New("connection lost")
		})
		r.pass(2 * leaseDuration)
		r.requireLocked()
	})
	require.NoError(t, rep.Err)
	require.Empty(t, rep.Warnings)
	require.Empty(t, r.server.spec(), "the other node has released the Lease")
}

func TestExpiredLeaseIsRegainedBeforeTheNextNode(t *testing.T) {
	const expired = "the cluster's lock expired at 03:09:05 UTC, so another run could have started on other hosts of the cluster; it was not renewed in time: "
	for name, c := range map[string]struct {
		onFirstNode func(*lockedRun)
		warnings    []string
	}{
		"a short outage": {func(r *lockedRun) { r.outage(leaseDuration - renewInterval) }, nil},
		"a long outage":  {func(r *lockedRun) { r.outage(2 * leaseDuration) }, []string{expired + "connection refused"}},
		"a pause":        {func(r *lockedRun) { r.pause(time.Hour) }, []string{expired + "this run was paused"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newLockedRun(t)
			rep := r.run(func() { c.onFirstNode(r) }, r.requireLocked)
			require.NoError(t, rep.Err)
			require.Empty(t, rep.Left)
			require.Equal(t, c.warnings, rep.Warnings)

			var log engine.Replay
			for _, e := range r.events {
				log.Add(e)
			}
			require.Equal(t, c.warnings, log.Report().Warnings, "a report from the audit log has the warning too")
		})
	}
}

func TestRunStopsIfItsExpiredLeaseWasTaken(t *testing.T) {
	r := newLockedRun(t)
	rep := r.run(func() {
		r.outage(leaseDuration)
		takes(t, r.hosts["elsewhere"], clusterLock("bob@other", "20260102T040000Z-bbbbbb"))
	}, func() {})
	require.ErrorContains(t, rep.Err, "the cluster's lock was taken over by run 20260102T040000Z-bbbbbb of bob@other")
	require.Equal(t, []string{"m2/work"}, rep.Left)
	require.Equal(t, "bob@other 20260102T040000Z-bbbbbb", r.server.spec()["holderIdentity"])
}

func TestRunContinuesWithAWarningWhileNoAPIServerAnswers(t *testing.T) {
	r := newLockedRun(t)
	rep := r.run(func() {
		r.server.down = "connection refused"
		r.pass(2 * leaseDuration)
	}, func() { r.server.down = "" })
	require.NoError(t, rep.Err)
	require.Empty(t, rep.Left)
	require.Len(t, rep.Warnings, 1)
}
