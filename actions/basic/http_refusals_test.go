package basic

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"certbook/engine"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// requestCompiler has a play with some steps. The hosts m1 and m2 are reached over SSH, and here is the controller.
func requestCompiler(t *testing.T, play string, steps ...string) engine.Compiler {
	t.Helper()
	text := "{version: 1, name: mine, plays: [{name: mine, " + play + ", steps: [" + strings.Join(steps, ", ") + "]}]}"
	book, err := schema.ParsePlaybook(&schema.Source{Name: "mine.yaml", Data: []byte(text)})
	require.NoError(t, err)
	inventory, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte("{version: 1, hosts: {here: {connection: local}, m1, m2}}")})
	require.NoError(t, err)
	registry := engine.Registry{"run-command": RunCommandSpec(), "http-request": HTTPRequestSpec()}
	return engine.Compiler{Registry: registry, Playbook: book, Inventory: inventory, Run: engine.RunInfo{ID: "1"}}
}

// fakeRunner runs plans on hosts in memory, and keeps the events.
type fakeRunner struct {
	hosts  map[string]*hosttest.Fake
	events []engine.Event
}

func (f *fakeRunner) run(t *testing.T, c engine.Compiler, past engine.Past) *engine.Report {
	t.Helper()
	plan, err := c.Compile()
	require.NoError(t, err)
	f.hosts = map[string]*hosttest.Fake{}
	for _, name := range []string{"here", "m1", "m2", engine.Controller} {
		f.hosts[name] = hosttest.NewFake()
	}
	runner := engine.Runner{
		Dial:  func(_ context.Context, name string) (engine.Machine, error) { return f.hosts[name], nil },
		Emit:  func(e engine.Event) error { f.events = append(f.events, e); return nil },
		Now:   time.Now,
		Sleep: func(context.Context, time.Duration) error { return nil },
	}
	return runner.Run(t.Context(), plan.Remaining(past), engine.Origin{})
}

const printsNothing = "{id: a, action: run-command, with: {argv: ['true'], read_only: true}}"

func TestRequestsThatAreRefusedBeforeTheRun(t *testing.T) {
	const (
		asks      = "with: {method: GET, url: 'http://127.0.0.1:8080/T0KEN'}"
		loopback  = "add on: ${host.name} to the step; to ask the controller, add on: controller"
		plainText = "would not be encrypted"
		later     = "headers: {A: '${steps.a.stdout}'}"
	)
	for _, c := range []struct{ hosts, step, refusal string }{
		{"all", asks, loopback},
		{"m1", "with: {method: HEAD, url: 'https://LocalHost'}", loopback},
		{"m1", "with: {method: GET, url: 'http://[::1]', " + later + "}", loopback},
		{"m1", "each: [10.0.0.1, 127.0.0.1], with: {method: GET, url: 'http://${item}'}", loopback},
		{"here", asks, ""},
		{"all", `when: 'host.name == "here"', ` + asks, ""},
		{"all", "on: controller, " + asks, ""},
		{"all", "on: '${host.name}', " + asks, ""},
		{"m1", "with: {url: 'http://127.0.0.1'}", ""},
		{"m1", "with: {method: GET, url: 'http://${host.name}'}", ""},
		{"m1", "with: {method: GET, url: '${steps.a.stdout}'}", ""},
		{"here", "with: {url: 'HTTP://a/T0KEN', ca: ca.crt, " + later + "}", plainText},
		{"here", "with: {url: 'https://a', ca: ca.crt, undo: {url: 'http://a'}}", plainText},
		{"here", "with: {url: 'https://a', ca: ca.crt, undo: {url: '${steps.a.stdout}'}}", ""},
		{"here", "with: {url: 'http://a', ca: ''}", ""},
	} {
		compiler := requestCompiler(t, "hosts: "+c.hosts, printsNothing, "{id: b, action: http-request, "+c.step+"}")
		_, err := compiler.Compile()
		if c.refusal == "" {
			assert.NoError(t, err, c.step)
			continue
		}
		require.ErrorContains(t, err, c.refusal, c.step)
		message, _, _ := strings.Cut(err.Error(), "\n") // The line of the document follows.
		assert.NotContains(t, message, "T0KEN")
		compiler.IsRepair = true
		_, err = compiler.Compile()
		assert.NoError(t, err, c.step)
	}
}

func TestALateRefusalOnlyStopsANewRun(t *testing.T) {
	s := newAPI(t, httptest.NewServer)
	url := "url: '" + s.URL + "/${steps.a.stdout}'"
	for with, refusal := range map[string]string{
		"method: GET":                    "the controller would answer",
		"headers: {Content-Length: '3'}": "Content-Length is not used",
	} {
		s.got = nil
		c := requestCompiler(t, "hosts: m1", printsNothing, "{id: b, action: http-request, with: {"+url+", "+with+"}}")
		require.ErrorContains(t, new(fakeRunner).run(t, c, engine.Past{}).Err, refusal)
		require.Empty(t, s.got)
		c.Run.Operation = "0"
		require.NoError(t, new(fakeRunner).run(t, c, engine.Past{}).Err)
		require.Len(t, s.got, 1)
	}
}

func TestEachHostAsksItself(t *testing.T) {
	s := newAPI(t, httptest.NewServer)
	c := requestCompiler(t, "hosts: [m1, m2], serial: 1", "{id: a, action: http-request, on: '${host.name}', with: {method: GET, url: '"+s.URL+"'}}")
	var f fakeRunner
	require.NoError(t, f.run(t, c, engine.Past{}).Err)
	require.Len(t, f.hosts["m1"].Calls("Dial"), 1)
	require.Len(t, f.hosts["m2"].Calls("Dial"), 1)
}
