//go:build e2e

package e2e_test

import (
	"flag"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

var allVersions = flag.Bool("versions", false, "run TestVersions with every version, not only the default")

// TestVersions renews, rolls back and recovers three masters with life on a worker.
// The default version has two more stages, which -short leaves out: a renewal with --limit, and a reset of the lab while
// a master is off.
func TestVersions(t *testing.T) {
	for i, version := range cluster.Versions() {
		if i > 0 && !*allVersions {
			return
		}
		t.Run(version, func(t *testing.T) {
			on(t, cluster.Options{Version: version, Life: true, Disposable: i > 0})
			runtime, etcd := lab.Software()
			figures(t, "%s, etcd %s", runtime, etcd)
			var pace time.Duration
			hasRecovered := t.Run("rollback", func(t *testing.T) { pace = rollBackRenewal(t) }) &&
				t.Run("renewal", func(t *testing.T) { renewAlive(t, pace) }) &&
				t.Run("recovery", recoverAlive)
			if isDefault := i == 0; isDefault && hasRecovered && !testing.Short() { // These two only share this lab.
				t.Run("limit", renewOneAndThenTheRest)
				t.Run("reset", resetAfterPowerFailure)
			}
		})
	}
}

// resetAfterPowerFailure resets the lab while a master is switched off, so that its systemd has yet to boot.
func resetAfterPowerFailure(t *testing.T) {
	require.NoError(t, lab.Fault(t.Context(), "killed", lab.Nodes[2]))
	require.NoError(t, lab.Reset(t.Context()))
	for _, n := range slices.Concat(lab.Nodes, lab.Workers) {
		require.Equal(t, "active", strings.TrimSpace(shell(t, n, "systemctl is-active kubelet")), n.Host)
	}
}

// rollBackRenewal renews what kubeadm has made on one master, and takes that back. It returns how long
// the renewal took.
func rollBackRenewal(t *testing.T) time.Duration {
	t.Helper()
	before := serials(t)
	renewal := succeeds(t, "--set", "force=true", "--limit", "m2")
	require.NotEqual(t, before, serials(t))
	requireServesDisk(t)
	code, stdout, stderr, took := call(t, "rollback", renewal.Run, "--yes", "--run-dir", runDir)
	require.Zero(t, code, stdout+stderr)
	require.Equal(t, before, serials(t))
	requireServesDisk(t)
	eventually(t, func() error { return lab.Alive(t.Context()) })
	figures(t, "one master: renewal %.0f s, rollback %.0f s", renewal.took.Seconds(), took.Seconds())
	return renewal.took
}

// renewAlive renews under load, holds the plan to its word, and lets the old certificates expire.
// pace is what one master takes on this machine without load.
func renewAlive(t *testing.T, pace time.Duration) {
	t.Helper()
	// The clients share the processors with the nodes, so each of the three masters takes about twice as long.
	// The additional minute is for the plan, and for the requests after the run.
	left := 3*2*pace + time.Minute
	lasts := left + 70*time.Second
	if strings.HasPrefix(lab.Version, "1.20.") { // its kubelet starts pods slowly without an API
		lasts += time.Minute
	}
	ends := hold(t, lasts, left, func() {
		leading(t)
		eventually(t, func() error { return lab.Alive(t.Context()) })
	})
	before, admin := serials(t), lab.Path("admin.conf") // that is the first one, valid for a year
	promised, processes := promisedDowntime(t), containers(t)
	conf := credentials(t, admin)
	balanced, quorum, during := probe(t, "balanced", lab.Balancer(), conf, time.Second/lifeRate, false), watchQuorum(t), watchLife(t, admin)
	var direct []*prober
	for _, n := range lab.Nodes {
		direct = append(direct, probe(t, n.Host, n.Address+":6443", conf, time.Second/2, false))
	}

	r := succeeds(t)
	balanced.more(t, 3*lifeRate)
	balanced.end()
	quorum.end()
	require.Less(t, time.Now(), ends, "the old certificates must outlast the run, and the watch of etcd that uses one")
	var down time.Duration
	for _, p := range direct {
		p.end()
		down = max(down, total(p.outages()))
		t.Logf("%s: down %v", p.name, p.outages())
	}
	during.end(t, admin)
	printSteps(t, r)
	figures(t, "%.0f s; an API server down for %.0f s, planned %.0f s; load balancer %d of %d; %s",
		r.took.Seconds(), down.Seconds(), promised.Seconds(), len(balanced.failed), balanced.requests, during)
	requireServed(t, before)
	assert.Empty(t, balanced.failed)
	assert.GreaterOrEqual(t, quorum.least, 2, "etcd was without quorum")
	assert.Equal(t, promised == 0, processes["m1/kube-apiserver"] == containers(t)["m1/kube-apiserver"], "whether the API stays up")
	during.requireNoRefusal(t)

	time.Sleep(time.Until(ends.Add(time.Second))) // what still held an old certificate fails from now on
	after := watchLife(t, admin)
	requireWorks(t)
	require.NoError(t, lab.Alive(t.Context()))
	after.end(t, admin)
	figures(t, "after the old certificates: %s", after)
	for name, c := range after.all() {
		assert.Zero(t, c.failed, "%s: %s", name, c.last)
	}
	code, stdout, stderr, _ := call(t, "check", "-i", lab.Path("inventory.yaml"))
	require.Zero(t, code, stdout+stderr)
}

// promisedDowntime returns for how long the plan says that an API server is down.
func promisedDowntime(t *testing.T) time.Duration {
	t.Helper()
	_, stdout, stderr, _ := call(t, "plan", "-i", lab.Path("inventory.yaml"), "--run-dir", runDir)
	found := regexp.MustCompile(`The\sAPI\s(?:stays\sup|is\sdown[^.]*about\s(\d+)\sseconds)`).FindStringSubmatch(stdout)
	require.NotNil(t, found, stdout+stderr)
	seconds, _ := strconv.Atoi(found[1]) // 0 if it stays up
	return time.Duration(seconds) * time.Second
}

// recoverAlive brings back a cluster that was switched on after all certificates of its
// masters had expired.
func recoverAlive(t *testing.T) {
	require.NoError(t, lab.Expire(t.Context(), -time.Minute, lab.Nodes...))
	require.NoError(t, lab.RestartAll(t.Context(), lab.Nodes...))
	before := serials(t)
	_, err := lab.Kubectl(t.Context(), "get", "nodes", "--request-timeout=2s")
	require.Error(t, err, "the API must be gone")
	code, stdout, stderr, _ := call(t, "check", "-i", lab.Path("inventory.yaml"))
	require.Equal(t, 4, code, stdout+stderr)

	r := succeeds(t, "recover")
	requireServed(t, before)
	requireWorks(t)
	eventually(t, func() error { return lab.Alive(t.Context()) })
	figures(t, "recovery %.0f s", r.took.Seconds())
}
