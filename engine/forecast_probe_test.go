package engine_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// mute is a host whose servers fail after a while, apart from one that refuses connections.
type mute struct {
	machine
	asked *[]string
}

func (m *mute) wait(server string) error {
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	*m.asked = append(*m.asked, server)
	if server != "http://refuses:1" {
		m.w.clock = m.w.clock.Add(5 * time.Second)
	}
	return errors.New("no answer")
}

func (m *mute) Handshake(_ context.Context, address, _ string) ([][]byte, error) {
	return nil, m.wait(address)
}

func (m *mute) Get(_ context.Context, url string) (engine.Response, error) {
	return engine.Response{}, m.wait(url)
}

func (m *mute) Query(_ context.Context, c engine.Command) (engine.Output, error) {
	return engine.Output{}, m.wait(c.Server)
}

// askAction asks the same server in each way, and one that refuses connections.
type askAction struct{}

func (*askAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	_, first := p.Handshake(ctx, "api:6443", "")
	_, second := p.Get(ctx, "https://api:6443/livez")
	_, third := p.Query(ctx, engine.Command{Argv: []string{"kubectl"}, Server: "https://api:6443"})
	_, _ = p.Query(ctx, engine.Command{Argv: []string{"sleep"}})
	_, _ = p.Get(ctx, "http://refuses:1")
	if first == nil || second == nil || third == nil {
		return engine.Result{}, errors.New("a silent server has answered")
	}
	return engine.Result{}, nil
}

// TestSilentServers waits in a plan only once for a server that does not answer, and in a run
// each time: there it may have started in the meantime.
func TestSilentServers(t *testing.T) {
	for plan, want := range map[bool][]string{
		true:  {"api:6443", "", "http://refuses:1", "", "http://refuses:1"},
		false: {"api:6443", "https://api:6443/livez", "https://api:6443", "", "http://refuses:1", "api:6443", "https://api:6443/livez", "https://api:6443", "", "http://refuses:1"},
	} {
		c := compiler(t, "plays: [{name: p, hosts: m1, steps: [{id: a, action: ask}, {id: b, action: ask}]}]\n")
		c.Registry["ask"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &askAction{} }}
		c.Run.Plan = plan
		p, err := c.Compile()
		require.NoError(t, err)
		w := newWorld()
		var asked []string
		r := w.runner()
		r.Dial = func(_ context.Context, name string) (engine.Machine, error) {
			return &mute{machine{w: w, name: name}, &asked}, nil
		}
		require.NoError(t, r.Run(t.Context(), p, engine.Origin{}).Err)
		require.Equal(t, want, asked, "plan: %t", plan)
	}
}
