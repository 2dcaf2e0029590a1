package engine_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

var (
	errCutOff        = errors.New("the request was cut off")
	errNoRoute       = errors.New("no route")
	errLoginRejected = errors.New("the password is rejected") // No further attempt to reconnect makes sense.
)

// flakyNetwork is a network in which any request can fail. The log and the hooks of its world also have the requests
// that are no commands, such as "m1 reconnect" and "m1 read lock".
type flakyNetwork struct {
	*network
	settings    *engine.Runner
	actions     engine.Registry
	inventory   string
	connections map[string]int // Each host was reconnected so often.
	stalls      int
}

func newFlakyNetwork() *flakyNetwork {
	f := &flakyNetwork{network: newNetwork(), actions: registry(), inventory: threeHosts, connections: map[string]int{}}
	f.actions["once"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &onceAction{} }, Outputs: seen{}}
	f.settings = f.runner()
	f.settings.Forks = 1
	f.settings.Lock = engine.Locking{Owner: "me@ctl"}
	f.settings.Dial = func(_ context.Context, name string) (engine.Machine, error) {
		return flakyMachine{farMachine{&machine{w: f.world, name: name}, f.network}, f}, nil
	}
	f.settings.Sleep = func(ctx context.Context, d time.Duration) error {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.slept, f.clock = append(f.slept, d), f.clock.Add(d)
		return ctx.Err()
	}
	return f
}

func (f *flakyNetwork) compile(t *testing.T, plays string) *engine.Plan {
	t.Helper()
	inventory, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte(f.inventory)})
	require.NoError(t, err)
	c := compiler(t, plays)
	c.Registry, c.Inventory = f.actions, inventory
	plan, err := c.Compile()
	require.NoError(t, err)
	return plan
}

func (f *flakyNetwork) run(t *testing.T, plays string) *engine.Report {
	t.Helper()
	return f.settings.Run(t.Context(), f.compile(t, plays), engine.Origin{})
}

// lose ends the connection to a host, and with it the session of its lock.
func (f *flakyNetwork) lose(host string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.gone[host], f.lostAt = true, f.clock
	if lock := f.locks[host]; lock != nil {
		lock.Living = false
	}
}

// atNext calls do at the next request of a name. The request fails with its error.
func (f *flakyNetwork) atNext(request string, do func() error) {
	isDone := false
	f.hook[request] = func(context.Context) error {
		if isDone {
			return nil
		}
		isDone = true
		return do()
	}
}

// cut loses a host during each of its next requests of a name, so many times.
func (f *flakyNetwork) cut(host, request string, times int) {
	f.hook[host+" "+request] = func(context.Context) error {
		if times--; times < 0 {
			return nil
		}
		f.lose(host)
		return errCutOff
	}
}

// count returns how often a request was made.
func (f *flakyNetwork) count(request string) int {
	return len(slices.DeleteFunc(slices.Clone(f.log), func(other string) bool { return other != request }))
}

// waited returns the sum of all pauses.
func (f *flakyNetwork) waited() (sum time.Duration) {
	for _, pause := range f.slept {
		sum += pause
	}
	return sum.Round(time.Second)
}

// checkFunc is an action that only has a Check.
type checkFunc func(context.Context, engine.Probe) (engine.Result, error)

type checkFuncAction struct{ check checkFunc }

func (a *checkFuncAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	return a.check(ctx, p)
}

func (check checkFunc) spec() engine.Spec {
	return engine.Spec{New: func(engine.Workspace) engine.Action { return &checkFuncAction{check} }}
}

type flakyMachine struct {
	farMachine
	f *flakyNetwork
}

// request logs a request, and returns the error of its hook.
func (m flakyMachine) request(ctx context.Context, name string) error {
	m.f.mu.Lock()
	m.f.log = append(m.f.log, m.name+" "+name)
	hook := m.f.hook[m.name+" "+name]
	m.f.mu.Unlock()
	if hook == nil {
		return nil
	}
	return hook(ctx)
}

// ask is a request that needs the connection.
func (m flakyMachine) ask(ctx context.Context, name string) error {
	if err := m.Lost(); err != nil {
		return err
	}
	return m.request(ctx, name)
}

func (m flakyMachine) Stalls() int { return m.f.stalls }

func (m flakyMachine) Reconnect(ctx context.Context) (mayRetry bool, err error) {
	if err := m.request(ctx, "reconnect"); err != nil {
		return !errors.Is(err, errLoginRejected), err
	}
	m.f.mu.Lock()
	m.f.connections[m.name]++
	m.f.mu.Unlock()
	return m.farMachine.Reconnect(ctx)
}

func (m flakyMachine) ReadLock(ctx context.Context) (*engine.Lock, error) {
	if err := m.ask(ctx, "read lock"); err != nil {
		return nil, err
	}
	return m.farMachine.ReadLock(ctx)
}

func (m flakyMachine) EndLockSession(ctx context.Context, run string) error {
	if err := m.ask(ctx, "end session"); err != nil {
		return err
	}
	if lock, _ := m.farMachine.ReadLock(ctx); lock != nil && lock.Run == run {
		lock.Living = false
	}
	return nil
}

func (m flakyMachine) Lock(ctx context.Context, by engine.Holder, take func(engine.Lock) error) (engine.Held, error) {
	if err := m.ask(ctx, "lock"); err != nil {
		return nil, err
	}
	lock, err := m.farMachine.Lock(ctx, by, take)
	if err != nil {
		return nil, err
	}
	return flakyLock{lock.(farLock), m, m.connection()}, m.request(ctx, "locked")
}

func (m flakyMachine) connection() int {
	m.f.mu.Lock()
	defer m.f.mu.Unlock()
	return m.f.connections[m.name]
}

func (m flakyMachine) Now(ctx context.Context) (time.Time, error) {
	return time.Time{}, m.ask(ctx, "Now")
}

func (m flakyMachine) ReadFiles(ctx context.Context, _ ...string) ([]engine.File, error) {
	return nil, m.ask(ctx, "ReadFiles")
}

func (m flakyMachine) ReadSecret(ctx context.Context, _ string) ([]byte, error) {
	return nil, m.ask(ctx, "ReadSecret")
}

func (m flakyMachine) PublicKeys(ctx context.Context, _ ...string) (map[string][]byte, error) {
	return nil, m.ask(ctx, "PublicKeys")
}

func (m flakyMachine) Handshake(ctx context.Context, _, _ string) ([][]byte, error) {
	return nil, m.ask(ctx, "Handshake")
}

func (m flakyMachine) Get(ctx context.Context, _ string) (engine.Response, error) {
	return engine.Response{}, m.ask(ctx, "Get")
}

func (m flakyMachine) Dial(ctx context.Context, _ string) (net.Conn, error) {
	return nil, m.ask(ctx, "Dial")
}

// flakyLock is the session of a lock, which does not outlast its connection.
type flakyLock struct {
	farLock
	machine    flakyMachine
	connection int
}

func (l flakyLock) Check(ctx context.Context) error {
	if l.connection != l.machine.connection() {
		return errors.New("the session has ended")
	}
	return l.farLock.Check(ctx)
}

func (l flakyLock) Change(ctx context.Context) error {
	if err := errors.Join(l.Check(ctx), l.machine.request(ctx, "mark")); err != nil {
		return err
	}
	return l.farLock.Change(ctx)
}

func (l flakyLock) CheckSameHost() error {
	return l.machine.request(context.Background(), "check host")
}

func (l flakyLock) ExitCode(ctx context.Context, id string) (code int, hasEnded bool, err error) {
	if err := l.machine.ask(ctx, "exit code"); err != nil {
		return 0, false, err
	}
	return l.farLock.ExitCode(ctx, id)
}
