//go:build e2e

package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/engine/history"
	"certbook/lab/temporal"

	"github.com/stretchr/testify/require"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
)

// stage is a fleet of sandboxes, with a server of its own and the real programs as workers.
type stage struct {
	*world
	server   *temporal.Server
	dir, bin string
	before   map[string][]string
	starts   int
}

// programs builds certbook and certbook-fleet, and returns their directory.
var programs = sync.OnceValues(func() (string, error) {
	bin, err := filepath.Abs("../../bin/e2e")
	if err != nil {
		return "", err
	}
	for _, dir := range []string{"../certbook", "."} {
		if out, err := exec.Command("go", "build", "-C", dir, "-ldflags=-w", "-o", bin+"/").CombinedOutput(); err != nil {
			return "", fmt.Errorf("%w\n%s", err, out)
		}
	}
	return bin, nil
})

// newStage starts the clusters, which expire in this order. The first letter of a name is the site.
func newStage(t *testing.T, policy string, names ...string) *stage {
	server, err := temporal.Start(t.Context(), t.TempDir(), t.Output())
	require.NoError(t, err)
	t.Cleanup(func() { server.Kill() })
	s := &stage{world: newWorld(t, server, clusters(names...)+policy), server: server, before: map[string][]string{}}
	s.dir = filepath.Dir(s.file)
	s.bin, err = programs()
	require.NoError(t, err)
	// The tests signal only processes that have written their ID here.
	require.NoError(t, os.WriteFile(s.dir+"/noting", []byte("#!/bin/sh\necho $$ >\"${0%/*}/pid$3\"\nexec \"$PROGRAM\" \"$@\"\n"), 0o700))
	for _, name := range names {
		box, err := temporal.Spawn(exec.Command(s.bin+"/certbook", "demo", "--try", "--keep", filepath.Join(s.dir, name)), filepath.Join(s.dir, name+".log"))
		require.NoError(t, err)
		t.Cleanup(box.Stop)
		s.await(box, "Ctrl-C")
		s.before[name] = s.served(name)
	}
	return s
}

// served returns the serial numbers that the API servers of a cluster show in a handshake.
func (s *stage) served(name string) (serials []string) {
	for _, master := range []string{"m1", "m2", "m3"} {
		manifest, err := os.ReadFile(filepath.Join(s.dir, name, master, "etc/kubernetes/manifests/kube-apiserver.yaml"))
		require.NoError(s, err)
		conn, err := tls.Dial("tcp", "127.0.0.1:"+string(regexp.MustCompile(`--secure-port=(\d+)`).FindSubmatch(manifest)[1]), &tls.Config{InsecureSkipVerify: true})
		require.NoError(s, err)
		serials = append(serials, conn.ConnectionState().PeerCertificates[0].SerialNumber.String())
		conn.Close()
	}
	return serials
}

func (s *stage) runDir(site string) string { return filepath.Join(s.dir, "runs-"+site) }

func (s *stage) worker(site string) *temporal.Process {
	cmd := exec.Command(s.bin+"/certbook-fleet", "worker", s.file, "--address", s.server.Address, "--site", site, "--run-dir", s.runDir(site), "--certbook", s.dir+"/noting")
	cmd.Env = append(os.Environ(), "CERTBOOK_SANDBOX="+s.dir, "PROGRAM="+s.bin+"/certbook")
	s.starts++
	p, err := temporal.Spawn(cmd, filepath.Join(s.dir, fmt.Sprint("worker", s.starts)))
	require.NoError(s, err)
	s.Cleanup(func() {
		if p.Stop(); s.Failed() {
			s.Logf("worker of %s:\n%s", site, p.Output())
		}
	})
	s.await(p, "msg=ready")
	return p
}

func (s *stage) await(p *temporal.Process, text string) {
	ctx, cancel := context.WithTimeout(s.Context(), longEnough)
	defer cancel()
	require.NoError(s, p.Await(ctx, text))
}

func (s *stage) start() { s.run(0, "start", "--absent-after", "15s") }

// midway stops the run on a1 when the second master has a new certificate, and returns its process.
func (s *stage) midway() *os.Process {
	const name = "a1"
	file := filepath.Join(s.dir, name, "m2/etc/kubernetes/pki/apiserver.crt")
	old, err := os.ReadFile(file)
	require.NoError(s, err)
	require.Eventually(s, func() bool { now, _ := os.ReadFile(file); return !bytes.Equal(now, old) }, 4*longEnough, 10*time.Millisecond)
	text, err := os.ReadFile(s.dir + "/pid--cluster=" + name)
	require.NoError(s, err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	require.NoError(s, err)
	p, err := os.FindProcess(pid)
	require.NoError(s, err)
	require.NoError(s, p.Signal(syscall.SIGSTOP))
	s.Cleanup(func() { _ = p.Kill() }) // it has usually ended
	require.True(s, s.runs(name)[0].Running)
	return p
}

func (s *stage) clusterDir(name string) string {
	return fleet.Runner{Fleet: &fleet.Fleet{Name: s.name}, RunDir: s.runDir(name[:1])}.Dir(name)
}

func (s *stage) runs(name string) history.Runs {
	runs, unreadable := history.Dir(s.clusterDir(name)).Runs()
	require.Empty(s, unreadable)
	return runs
}

func (s *stage) silent(name string) {
	s.until(name+" is silent", func(now shown) bool { return slices.Contains(now.Silent, name) })
}

// renewed judges by TLS handshakes and by the logs: one operation has changed the cluster, in so many runs.
func (s *stage) renewed(name string, attempts int) {
	s.Helper()
	for i, serial := range s.served(name) {
		require.NotEqual(s, s.before[name][i], serial, name)
	}
	runs := s.runs(name)
	require.Len(s, runs, attempts, name)
	require.Len(s, runs.Operation(runs[0]).Attempts, attempts, name)
	require.Empty(s, runs.Open(), name)
	out, err := exec.Command(s.bin+"/certbook", "audit", "verify", "--run-dir", s.clusterDir(name)).CombinedOutput()
	require.NoError(s, err, "%s", out)
}

func (s *stage) untouched(name string) {
	s.Helper()
	require.Equal(s, s.before[name], s.served(name))
	require.Empty(s, s.runs(name))
}

// TestFaultWorkerKilled kills the worker in the middle of a master: alone, and with the run, as a power cut does.
func TestFaultWorkerKilled(t *testing.T) {
	for name, attempts := range map[string]int{"alone": 1, "with the run": 2} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t, persistent, "a1", "b2")
			a := s.worker("a")
			s.worker("b")
			s.start()
			run := s.midway()
			if a.Kill(); attempts == 2 {
				require.NoError(t, run.Kill())
			}
			s.silent("a1")
			s.untouched("b2")
			s.await(s.worker("a"), "msg=begun")
			if attempts == 1 {
				require.NoError(t, run.Signal(syscall.SIGCONT))
			}
			require.Len(t, s.ends(fleet.Complete).changed(), 2)
			s.renewed("a1", attempts)
			s.renewed("b2", 1)
			require.NotContains(t, fmt.Sprint(s.histories()), s.dir)
			s.replay(fmt.Sprint("killed", attempts))
		})
	}
}

func TestFaultWorkerFrozen(t *testing.T) {
	s := newStage(t, persistent, "a1", "b2")
	a := s.worker("a")
	s.worker("b")
	s.start()
	run := s.midway()
	a.Signal(syscall.SIGSTOP)
	s.silent("a1")
	s.untouched("b2")
	a.Signal(syscall.SIGCONT)
	require.Eventually(t, func() bool { return strings.Count(a.Output(), "msg=begun") > 1 }, longEnough, 50*time.Millisecond, "the task comes again, while its run is alive")
	require.NoError(t, run.Signal(syscall.SIGCONT))
	require.Len(t, s.ends(fleet.Complete).changed(), 2)
	s.renewed("a1", 1)
	s.renewed("b2", 1)
	s.replay("frozen")
}

func TestFaultServerRestarted(t *testing.T) {
	s := newStage(t, persistent, "a1", "a2")
	a := s.worker("a")
	s.start()
	run := s.midway()
	s.server.Kill()
	require.NoError(t, run.Signal(syscall.SIGCONT))
	s.await(a, "outcome=changed")
	s.renewed("a1", 1)
	s.untouched("a2")
	require.NoError(t, s.server.Restart(t.Context()))
	require.Len(t, s.ends(fleet.Complete).changed(), 2)
	s.renewed("a1", 1)
	s.renewed("a2", 1)
	s.replay("restarted")
}

// TestFaultDeliveredTwice has the server deliver one task twice at once, and again afterwards.
func TestFaultDeliveredTwice(t *testing.T) {
	s := newStage(t, "", "a1")
	s.worker("a")
	f, err := fleet.Load(s.file)
	require.NoError(t, err)
	task := assignment{Task: fleet.Task{Rollout: history.NewID(time.Now()), Playbook: "renew", Cluster: "a1", Site: "a", Step: fleet.Run, Number: 2}, Digest: f.Digest()}
	w := worker.New(s.client, "test", worker.Options{DeadlockDetectionTimeout: longEnough})
	w.RegisterWorkflowWithOptions(func(ctx workflow.Context) (results [3]fleet.Result, err error) {
		ctx = workflow.WithActivityOptions(ctx, workflow.ActivityOptions{TaskQueue: siteQueue(s.name, "a"), ScheduleToCloseTimeout: 4 * longEnough, HeartbeatTimeout: longEnough})
		deliver := func() workflow.Future { return workflow.ExecuteActivity(ctx, taskActivity, task) }
		for i, delivery := range []workflow.Future{deliver(), deliver()} {
			if err := delivery.Get(ctx, &results[i]); err != nil {
				return results, err
			}
		}
		err = deliver().Get(ctx, &results[2])
		return results, err
	}, workflow.RegisterOptions{Name: "thrice"})
	require.NoError(t, w.Start())
	defer w.Stop()
	started, err := s.client.ExecuteWorkflow(t.Context(), client.StartWorkflowOptions{TaskQueue: "test"}, "thrice")
	require.NoError(t, err)
	var results [3]fleet.Result
	require.NoError(t, started.Get(t.Context(), &results))
	s.renewed("a1", 1)
	for _, r := range results {
		require.Equal(t, fleet.Changed, r.Outcome)
		require.Equal(t, s.runs("a1")[0].ID, r.Run)
	}
}

func TestFaultSiteAbsent(t *testing.T) {
	s := newStage(t, "retries: 1\nretry_after: 1s\n", "b1", "a2")
	s.worker("a")
	s.start()
	require.Equal(t, fleet.Absent, s.ends(fleet.Incomplete).member("b1").Outcome)
	s.renewed("a2", 1)
	s.untouched("b1")
	s.worker("b")
	s.start()
	require.Equal(t, []string{"b1", "a2"}, s.ends(fleet.Complete).changed())
	s.renewed("b1", 1)
	s.renewed("a2", 1)
}

// TestFaultSiteLost loses a controller in the middle of a master for longer than the rollout waits.
func TestFaultSiteLost(t *testing.T) {
	s := newStage(t, persistent, "a1", "b2")
	a := s.worker("a")
	s.worker("b")
	s.run(0, "start", "--absent-after", "15s", "--lost-after", "2s")
	run := s.midway()
	a.Kill()
	require.NoError(t, run.Kill())
	require.Equal(t, fleet.Lost, s.ends(fleet.Halted).member("a1").Outcome)
	s.untouched("b2")
	s.worker("a")
	s.start()
	require.Len(t, s.ends(fleet.Complete).changed(), 2)
	s.renewed("a1", 2)
	s.renewed("b2", 1)
}
