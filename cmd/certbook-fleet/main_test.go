package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/lab/temporal"

	"github.com/stretchr/testify/require"
	"go.temporal.io/sdk/client"
)

// longEnough is the limit of every wait, on a machine that is very busy.
const longEnough = 5 * time.Minute

var shared struct {
	sync.Once
	dir    string
	server *temporal.Server
	err    error
}

func TestMain(m *testing.M) {
	for _, variable := range os.Environ() { // the tests talk only to servers of their own
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "TEMPORAL_") {
			os.Unsetenv(name)
		}
	}
	os.Setenv("LC_ALL", "C")
	m.Run()
	if shared.err == nil && shared.server != nil {
		shared.server.Kill()
	}
	os.RemoveAll(shared.dir)
}

// sharedServer returns a real server, on which each test has a fleet of its own.
func sharedServer(t *testing.T) *temporal.Server {
	t.Helper()
	shared.Do(func() {
		if shared.dir, shared.err = os.MkdirTemp("", "temporal-"); shared.err == nil {
			shared.server, shared.err = temporal.Start(context.Background(), shared.dir, os.Stderr)
		}
	})
	if errors.Is(shared.err, temporal.ErrMissing) && os.Getenv("CI") == "" {
		t.Skip(shared.err)
	}
	require.NoError(t, shared.err)
	return shared.server
}

// world is a fleet on a server.
type world struct {
	*testing.T
	name, file string
	address    string
	flags      []string // to connect
	client     client.Client
}

var fleets atomic.Int32

// newWorld writes a document, which is given without version and name.
func newWorld(t *testing.T, server *temporal.Server, document string) *world {
	t.Helper()
	w := &world{T: t, name: fmt.Sprint("fleet", fleets.Add(1)), file: filepath.Join(t.TempDir(), "fleet.yaml"), address: server.Address, flags: []string{"--address", server.Address}}
	w.write(w.file, document)
	var err error
	w.client, err = (&connection{address: server.Address, namespace: "default"}).dial(t.Context(), slog.DiscardHandler)
	require.NoError(t, err)
	t.Cleanup(w.client.Close)
	return w
}

func (w *world) write(file, document string) {
	require.NoError(w, os.WriteFile(file, []byte("version: 1\nname: "+w.name+"\n"+document), 0o600))
}

// clusters lists clusters for a document. The first letter of a name is the site.
func clusters(names ...string) string {
	var text strings.Builder
	text.WriteString("clusters:\n")
	for _, name := range names {
		fmt.Fprintf(&text, "  - {inventory: %s/inventory.yaml, site: %c}\n", name, name[0])
	}
	return text.String()
}

// try runs a command on the fleet.
func (w *world) try(command string, args ...string) (code int, output string) {
	ctx, cancel := context.WithTimeout(w.Context(), 4*longEnough)
	defer cancel()
	var out bytes.Buffer
	code = run(ctx, slices.Concat([]string{command, w.file}, w.flags, args), &out, &out)
	return code, out.String()
}

// run is like try, for a command that has to end with an exit code.
func (w *world) run(code int, command string, args ...string) string {
	w.Helper()
	got, output := w.try(command, args...)
	require.Equal(w, code, got, "%s %v:\n%s", command, args, output)
	return output
}

// shown is what a status is made of.
type shown struct {
	Phase fleet.Phase
	state
}

func (s shown) member(name string) fleet.Member {
	return s.Members[slices.IndexFunc(s.Members, func(m fleet.Member) bool { return m.Name == name })]
}

// changed returns the names of the clusters that the rollout has changed.
func (s shown) changed() (names []string) {
	for _, m := range s.Members {
		if m.Changed {
			names = append(names, m.Name)
		}
	}
	return names
}

// until waits for a status.
func (w *world) until(what string, ok func(shown) bool) shown {
	w.Helper()
	for end, pause := time.Now().Add(2*longEnough), 50*time.Millisecond; ; pause = min(2*pause, time.Second) {
		var s shown
		var err error
		if s.state, s.Phase, err = (session{Client: w.client, name: w.name}).current(w.Context()); err == nil && ok(s) {
			return s
		}
		require.True(w, time.Now().Before(end), "waiting until %s: %v\n%+v", what, err, s.Rollout)
		time.Sleep(pause)
	}
}

// ends waits for the end of the rollout.
func (w *world) ends(want fleet.Phase) shown {
	w.Helper()
	s := w.until("it ends", func(s shown) bool { return hasEnded(s.Phase) })
	require.Equal(w, want, s.Phase, "%+v", s.Members)
	return s
}

func receive[T any](t *testing.T, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(longEnough):
		t.Fatal("nothing has arrived")
	}
	return value
}

// simulation stands in for certbook. Its clusters are due, and expire in the order of their numbers.
type simulation struct {
	during func(ctx context.Context, cluster string) fleet.Outcome // a run; may be nil

	mu      sync.Mutex
	runs    []string // clusters, once for each task that has begun
	tasks   map[fleet.Task]bool
	renewed map[string]bool
	changes map[string]fleet.Task // the last one that has changed each cluster
}

const secret = "hunter2"

func (s *simulation) do(ctx context.Context, _ *fleet.Fleet, c fleet.Cluster, t fleet.Task) (fleet.Report, error) {
	var days int
	_, _ = fmt.Sscan(c.Name[1:], &days)
	r := fleet.Report{Result: fleet.Result{Outcome: fleet.Healthy}, Reason: secret + " " + c.Inventory, Next: []string{secret}}
	s.mu.Lock()
	if s.tasks == nil {
		s.tasks, s.renewed = map[fleet.Task]bool{}, map[string]bool{}
		s.changes = map[string]fleet.Task{}
	}
	if t.Step == fleet.Run && !s.tasks[t] {
		s.runs, s.tasks[t] = append(s.runs, c.Name), true
	}
	renewed := s.renewed[c.Name]
	s.mu.Unlock()
	switch {
	case t.Step == fleet.Look && renewed:
		r.Outcome = fleet.NotDue
	case t.Step == fleet.Look:
		r.Result = fleet.Result{Outcome: fleet.Due, Expires: time.Date(2040, 1, days, 0, 0, 0, 0, time.UTC), Plan: digest("plan", c.Name)}
	case t.Step == fleet.Run:
		if r.Outcome, r.Run = fleet.Changed, "20400101T000000Z-"+digest("run", c.Name)[:6]; s.during != nil {
			r.Outcome = s.during(ctx, c.Name)
		}
		s.mu.Lock()
		s.renewed[c.Name] = r.Outcome == fleet.Changed
		if s.renewed[c.Name] {
			s.changes[c.Name] = t
		}
		s.mu.Unlock()
	}
	return r, ctx.Err()
}

func (s *simulation) reviewClusters(d *document, q reviewRequest) (list []fleet.Standing, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range d.concerned {
		if t := s.changes[c.Name]; t.Rollout == q.Rollout {
			list = append(list, fleet.Standing{Cluster: c.Name, LastRunTask: t.Number, Changed: true})
		}
	}
	return list, nil
}

func digest(kind, name string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(kind+name))) }

func (s *simulation) begun() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.runs)
}

// site returns a site whose work is simulated.
func (w *world) site(name string, sim *simulation) *site {
	return &site{name: name, file: w.file, playbooks: map[string]string{"renew": "renew"}, do: sim.do, reviewClusters: sim.reviewClusters, log: slog.New(slog.DiscardHandler), client: w.client,
		examine: func(context.Context, []fleet.Cluster) error { return nil }}
}

// serve runs a worker in this process, until stop is called or the test ends.
func (w *world) serve(s *site) (stop func()) {
	ctx, stop := context.WithCancel(w.Context())
	dir, ended := w.TempDir(), make(chan error, 1)
	go func() { ended <- s.serve(ctx, w.name, dir) }()
	w.Cleanup(func() { require.NoError(w, receive(w.T, ended)) })
	return stop
}

// hold waits until a channel is closed or the test ends.
func (w *world) hold(c <-chan struct{}) {
	select {
	case <-c:
	case <-w.Context().Done():
	}
}
