//go:build full

package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"certbook/cmd/internal/fleet"

	"github.com/stretchr/testify/require"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/log"
	"google.golang.org/grpc"
)

// persistent keeps a site that a busy machine has made look absent in the rollout.
const persistent = "retries: 1000\nretry_after: 1s\n"

func TestWavesOverMutualTLS(t *testing.T) {
	t.Parallel()
	server, sim := sharedServer(t), &simulation{}
	w := newWorld(t, server, clusters("a9", "b3", "a2", "b1")+"waves: [{name: canary, selector: {name: a9}, soak: 1s}, {name: rest, approval: true}]\n")
	ca := issue(t, nil, "ca", 24*time.Hour)
	ours := issue(t, ca, "site", 24*time.Hour)
	conn := &connection{address: behindTLS(t, server.Address, ca, tls.RequireAndVerifyClientCert), namespace: "default", cert: ours.cert, key: ours.key, ca: ca.cert, serverName: "temporal.test"}
	w.flags = []string{"--address", conn.address, "--tls-cert-path", conn.cert, "--tls-key-path", conn.key, "--tls-ca-path", conn.ca, "--tls-server-name", conn.serverName}
	secure, err := conn.dial(t.Context(), slog.DiscardHandler)
	require.NoError(t, err)
	t.Cleanup(secure.Close)
	for _, name := range []string{"a", "b"} {
		s := w.site(name, sim)
		s.client = secure
		w.serve(s)
	}

	require.Contains(t, w.run(1, "status"), "no rollout")
	require.Contains(t, w.run(0, "start"), "4 clusters at 2 sites")
	w.until("it needs an approval", func(s shown) bool { return s.Phase == fleet.Approval })
	waiting := w.run(3, "status", "--wait")
	require.Equal(t, []string{"a9"}, sim.begun())
	require.Contains(t, w.run(1, "start"), "is running")
	require.Contains(t, w.run(2, "approve", "rst"), `did you mean "rest"`)
	require.Contains(t, w.run(1, "approve", "canary"), "no cluster")

	_, advice, found := strings.Cut(waiting, "certbook-fleet approve")
	require.True(t, found, waiting)
	var out strings.Builder
	require.Zero(t, run(t.Context(), strings.Fields("approve"+advice), &out, &out), "%s", &out)
	require.Contains(t, out.String(), "3 clusters")
	w.run(0, "status", "--wait")
	require.Equal(t, []string{"a9", "b1", "a2", "b3"}, sim.begun(), "the canary, and then by expiry")
	require.Contains(t, w.run(1, "cancel"), "has ended")

	all := fmt.Sprint(w.histories())
	require.Contains(t, all, "b3")
	require.NotContains(t, all, secret)
	require.NotContains(t, all, "inventory")
	w.replay("waves")
}

func TestBudgetHalts(t *testing.T) {
	t.Parallel()
	var mended atomic.Bool
	sim := &simulation{during: func(_ context.Context, cluster string) fleet.Outcome {
		if (cluster == "b2" || cluster == "b4") && !mended.Load() {
			return fleet.Failed
		}
		return fleet.Changed
	}}
	w := newWorld(t, sharedServer(t), clusters("b6", "a5", "b4", "a3", "b2", "a1")+"waves: [{max_failures: 1}]\n")
	w.serve(w.site("a", sim))
	w.serve(w.site("b", sim))
	w.run(0, "start")
	w.ends(fleet.Halted)
	require.Equal(t, []string{"a1", "b2", "a3", "b4"}, sim.begun())
	require.Regexp(t, `b2 expires first`, w.run(1, "status"))
	w.replay("halted")

	require.Contains(t, w.run(1, "start", "--wait"), "Continued")
	require.NotContains(t, sim.begun(), "a5", "a halted rollout only tries those again that have failed")
	mended.Store(true)
	w.run(0, "start", "--wait")
	require.Len(t, w.ends(fleet.Complete).changed(), 6)
	require.Contains(t, w.run(0, "start", "--wait"), "Started")
	require.Empty(t, w.ends(fleet.Complete).changed())
}

func TestAbsentSiteBlocksNobody(t *testing.T) {
	t.Parallel()
	sim := &simulation{}
	w := newWorld(t, sharedServer(t), clusters("b1", "b2", "a3", "a4")+persistent)
	w.serve(w.site("a", sim))
	w.run(0, "start", "--absent-after", "3s")
	s := w.until("the other site is done", func(s shown) bool { return len(s.changed()) == 2 })
	require.Equal(t, fleet.Absent, s.member("b1").Outcome)
	require.Regexp(t, `no worker of site b`, w.run(3, "status"))
	w.serve(w.site("b", sim))
	require.Empty(t, w.ends(fleet.Complete).Sites)
	require.ElementsMatch(t, []string{"a3", "a4", "b1", "b2"}, sim.begun())
	w.replay("absent")
}

func TestCancelLetsRunningClustersEnd(t *testing.T) {
	t.Parallel()
	w := newWorld(t, sharedServer(t), clusters("a1", "a2"))
	release := make(chan struct{})
	sim := &simulation{during: func(context.Context, string) fleet.Outcome { w.hold(release); return fleet.Changed }}
	w.serve(w.site("a", sim))
	w.run(0, "start")
	w.until("one is running", func(shown) bool { return len(sim.begun()) == 1 })

	w.write(w.file, "broken: [")
	require.Contains(t, w.run(2, "cancel"), "give the name of the fleet")
	w.file = w.name
	w.run(0, "cancel")
	require.Equal(t, fleet.Working, w.until("it is cancelled", func(s shown) bool { return s.Cancelled }).Phase)
	close(release)
	require.Equal(t, []string{"a1"}, w.ends(fleet.Cancelled).changed())
	require.Equal(t, []string{"a1"}, sim.begun())
	require.Contains(t, w.run(3, "status", "-o", "json"), `"phase":"cancelled"`)
	w.replay("cancelled")
}

// muted returns a client whose heartbeats wait for a function, as those of a frozen worker do.
func (w *world) muted(before func()) client.Client {
	c, err := client.Dial(client.Options{HostPort: w.address, Logger: log.NewStructuredLogger(slog.New(slog.DiscardHandler)), ConnectionOptions: client.ConnectionOptions{
		GetSystemInfoTimeout: longEnough,
		DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
			if strings.HasSuffix(method, "/RecordActivityTaskHeartbeat") {
				before()
				ctx = context.WithoutCancel(ctx) // so that the server answers
			}
			return invoke(ctx, method, request, reply, conn, options...)
		})},
	}})
	require.NoError(w, err)
	w.Cleanup(c.Close)
	return c
}

func TestSilentClusterCostsBudgetUntilItAnswers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, sharedServer(t), clusters("a1", "b2", "b3")+persistent+"waves: [{parallel: 2}]\n")
	var frozen atomic.Bool
	wake, release, hold := make(chan struct{}), make(chan struct{}), make(chan struct{})
	sim := &simulation{during: func(_ context.Context, cluster string) fleet.Outcome {
		if cluster == "a1" {
			w.hold(hold)
			frozen.Store(true)
			w.hold(wake)
		} else {
			w.hold(release)
		}
		return fleet.Changed
	}}
	a := w.site("a", sim)
	a.client = w.muted(func() {
		if frozen.Load() {
			w.hold(wake)
		}
	})
	w.serve(a)
	w.serve(w.site("b", sim))
	w.run(0, "start", "--absent-after", "8s")
	s := w.until("two are running", func(shown) bool { return len(sim.begun()) == 2 })
	if !s.member("a1").Running {
		t.Skip("this machine is so busy that a site was absent")
	}
	close(hold)
	w.until("a1 is silent", func(s shown) bool { return slices.Contains(s.Silent, "a1") })
	require.Contains(t, w.run(3, "status"), "silent")
	close(release)
	s = w.until("the other has ended", func(s shown) bool { return len(s.changed()) > 0 })
	require.Len(t, s.Running(), 1, "a1 may have failed, so nothing takes the free place")
	close(wake)
	require.Len(t, w.ends(fleet.Complete).changed(), 3)
	require.Len(t, sim.begun(), 3)
	w.replay("silent")
}

func TestWorkerThatWakesTooLateBeginsNothing(t *testing.T) {
	t.Parallel()
	w, sim := newWorld(t, sharedServer(t), clusters("a1", "b2")+persistent+"waves: [{selector: {site: a}}, {approval: true}]\n"), &simulation{}
	frozen, wake, notBegun := make(chan struct{}), make(chan struct{}), make(chan struct{})
	freeze := sync.OnceFunc(func() { close(frozen) })
	a := w.site("a", sim)
	var looked atomic.Bool
	a.do = func(ctx context.Context, f *fleet.Fleet, c fleet.Cluster, t fleet.Task) (fleet.Report, error) {
		defer looked.Store(true)
		return sim.do(ctx, f, c, t)
	}
	a.log = slog.New(slog.NewTextHandler(watcher{"not begun", sync.OnceFunc(func() { close(notBegun) })}, nil))
	a.client = w.muted(func() {
		if looked.Load() {
			freeze()
			w.hold(wake)
		}
	})
	stop := w.serve(a)
	w.serve(w.site("b", sim))
	w.run(0, "start", "--absent-after", "3s", "--lost-after", "1s")
	receive(t, frozen)
	stop()
	require.Equal(t, fleet.Lost, w.ends(fleet.Halted).member("a1").Outcome)
	require.Contains(t, w.run(5, "status"), "has not come back")
	close(wake)
	receive(t, notBegun)
	require.Empty(t, sim.begun())
	w.replay("lost")
}

// watcher calls a function when a text is written.
type watcher struct {
	text string
	seen func()
}

func (w watcher) Write(p []byte) (int, error) {
	if strings.Contains(string(p), w.text) {
		w.seen()
	}
	return len(p), nil
}

func TestWorkersDoOnlyWhatTheyAreGiven(t *testing.T) {
	t.Parallel()
	document := clusters("a1", "b1", "c1", "d1") + "retries: 0\n"
	w, sim := newWorld(t, sharedServer(t), document), &simulation{}
	a, b, c, d := w.site("a", sim), w.site("b", sim), w.site("c", sim), w.site("d", sim)
	d.examine = examine // its inventory is missing
	a.playbooks = map[string]string{"other": "other.yaml"}
	b.file, c.file = filepath.Join(t.TempDir(), "fleet.yaml"), filepath.Join(t.TempDir(), "missing.yaml")
	w.write(b.file, document+"waves: [{approval: true}]\n")
	for _, s := range []*site{a, b, c, d} {
		w.serve(s)
	}
	w.run(0, "start")
	require.Equal(t, map[string]refusal{"a": notAllowed, "b": otherDocument, "c": badDocument, "d": badDocument}, w.ends(fleet.Incomplete).Sites)
	require.Empty(t, sim.begun())
	require.NotContains(t, fmt.Sprint(w.histories()), "missing.yaml")
	require.Contains(t, w.run(1, "status", "--all"), "another version of the document")
	w.replay("refused")
}

func TestOneWorkerForEachSite(t *testing.T) {
	t.Parallel()
	w, dir := newWorld(t, sharedServer(t), clusters("a1")), t.TempDir()
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- w.site("a", &simulation{}).serve(ctx, w.name, dir) }()
	w.run(0, "start")
	w.ends(fleet.Complete)

	flags := []string{"--site", "a", "--certbook", "true", "--run-dir"}
	require.Contains(t, w.run(1, "worker", append(flags, dir)...), "already has a worker on this machine")
	require.Contains(t, w.run(1, "worker", append(flags, t.TempDir())...), "with another run directory")
	stop()
	require.NoError(t, receive(t, ended))
	lock, _, err := w.site("a", nil).claim(t.Context(), w.name, dir)
	require.NoError(t, err, "the same directory needs no wait")
	lock.Close()
}

func TestLongRolloutContinuesAsNew(t *testing.T) {
	t.Parallel()
	var names []string
	for i := range 12 {
		names = append(names, fmt.Sprint("a", i+1))
	}
	w, sim := newWorld(t, sharedServer(t), clusters(names...)+"waves: [{selector: {name: a1}, soak: 1s}, {parallel: 3}]\n"), &simulation{}
	w.serve(w.site("a", sim))
	f, err := fleet.Load(w.file)
	require.NoError(t, err)
	o := order{Playbook: "renew", limits: defaultLimits}
	o.MaxEvents = 30
	_, err = begin(t.Context(), w.client, f, o, false)
	require.NoError(t, err)
	w.ends(fleet.Complete)
	require.ElementsMatch(t, names, sim.begun())
	require.Greater(t, len(w.histories()), 2)
	w.replay("continued")
}

func TestSchedule(t *testing.T) {
	t.Parallel()
	w, sim := newWorld(t, sharedServer(t), clusters("a1")), &simulation{}
	require.Contains(t, w.run(1, "schedule"), "has no schedule")
	require.Contains(t, w.run(2, "schedule", "--cron", "nightly"), "write it like")
	require.Contains(t, w.run(0, "schedule", "--cron", "CRON_TZ=Asia/Seoul 30 11 29 2 *"), "-02-29 02:30 UTC")

	w.write(w.file, clusters("a1", "a2"))
	w.serve(w.site("a", sim))
	w.run(0, "schedule", "--cron", "@every 2s")
	w.until("a rollout has ended", func(s shown) bool { return s.Phase == fleet.Complete })
	require.Equal(t, []string{"a1", "a2"}, sim.begun())
	w.run(0, "schedule", "--remove")
}

// TestWrongUsage reaches no server.
func TestWrongUsage(t *testing.T) {
	w := &world{T: t, name: "stores", file: filepath.Join(t.TempDir(), "fleet.yaml"), flags: []string{"--address", "none"}}
	w.write(w.file, clusters("a1"))
	for line, want := range map[string]string{
		"statis":                          "Did you mean",
		"start more":                      "2 arguments instead of 1",
		"start --playbook ./mine.yaml":    "is no name",
		"start --absent-after 0":          "less than a second",
		"start --lost-after soon":         "not a duration",
		"start --any":                     "unknown flag",
		"start":                           "not a host and a port",
		"status -o xml":                   "use text or json",
		"approve":                         "FILE|FLEET WAVE",
		"schedule --playbook check":       "give --cron",
		"schedule --cron @daily --remove": "excludes --remove",
		"worker":                          "use --site with one of: a",
		"worker --playbook renw":          `did you mean "renew"`,
		"worker --certbook /nowhere":      "install certbook",
	} {
		args := strings.Fields(line)
		require.Contains(t, w.run(2, args[0], args[1:]...), want, line)
	}
	w.write(w.file, clusters("a1", "a1"))
	require.Contains(t, w.run(2, "start"), "listed twice")
}

func TestLargestStateFitsIntoAPayload(t *testing.T) {
	s := state{Rollout: &fleet.Rollout{}}
	for i := range maxClusters {
		name := fmt.Sprint("store-", i)
		s.Members = append(s.Members, fleet.Member{Name: name, Site: name, Step: fleet.Verify, Tasks: 2, After: time.Unix(int64(i)*77, int64(i)*7919), Changed: true,
			Result: fleet.Result{Outcome: fleet.Changed, Expires: time.Unix(int64(i)*1543, 0), Plan: digest("plan", name), Run: "20400101T000000Z-" + digest("run", name)[:6]}})
	}
	payload, err := payloads().ToPayload(s)
	require.NoError(t, err)
	require.Less(t, len(payload.Data), 2_000_000)
	var back state
	require.NoError(t, payloads().FromPayload(payload, &back))
	require.Equal(t, s.Members[maxClusters-1].Plan, back.Members[maxClusters-1].Plan)
}
