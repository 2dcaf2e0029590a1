//go:build e2e

// Package e2e runs Certbook on the lab: real masters, real kubeadm, real etcd,
// over SSH as a user with sudo. Each scenario starts from the same state of the
// lab that it asks for.
//
//	make e2e                                the short ones
//	make e2e-all                            all of them
//	make e2e-all RUN=TestEverythingExpired  one
package e2e_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/lab/cluster"
	"certbook/lab/counts"
)

var (
	lab      *cluster.Lab
	certbook string // the program
	dir      string // of this run: the program, run directories; it goes with the lab
	runDir   string // of the current scenario
	artifact string // the figures; they stay
	commit   string // of the program
)

var reuse = flag.Bool("reuse", false, "let the first scenario take a healthy lab as it is, without a reset")

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	root, err := filepath.Abs("../..")
	if err == nil {
		dir = filepath.Join(root, ".lab", "e2e")
		certbook = filepath.Join(dir, "certbook")
		artifact = filepath.Join(root, ".e2e", "figures.txt")
		commit = counts.Commit(context.Background(), root)
		err = errors.Join(os.MkdirAll(dir, 0o755), os.MkdirAll(filepath.Dir(artifact), 0o755))
	}
	if err == nil {
		build := exec.Command("go", "build", "-o", certbook, "./cmd/certbook")
		build.Dir, build.Stdout, build.Stderr = root, os.Stderr, os.Stderr
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
		err = build.Run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		return 1
	}
	return m.Run()
}

// reset brings the default lab to its first state.
func reset(t *testing.T) {
	t.Helper()
	on(t, cluster.Options{})
}

// on brings a lab to its first state, and shows what it was like when the test
// fails. There is one lab at a time: tests that want the same follow each
// other.
func on(t *testing.T, opt cluster.Options) {
	t.Helper()
	useNewRunDir(t)
	var err error
	lab, err = cluster.Open(filepath.Dir(dir), opt, os.Stderr)
	require.NoError(t, err)
	if *reuse {
		*reuse = false
		require.NoError(t, lab.Up(t.Context()))
	} else {
		require.NoError(t, lab.Fresh(t.Context()))
	}
	t.Cleanup(func() {
		if t.Failed() {
			out, err := lab.Kubectl(context.Background(), "get", "nodes,pods", "-A", "-o", "wide", "--request-timeout=5s")
			t.Logf("the cluster in the end: %v\n%s", err, out)
		}
	})
}

// useNewRunDir gives the scenario an empty run directory, so that an unfinished run of another scenario cannot fail it.
// Commands without --run-dir use it too. It stays until the lab is removed, for those who look into a failure.
func useNewRunDir(t *testing.T) {
	t.Helper()
	runDir = filepath.Join(dir, "runs", strings.ReplaceAll(t.Name(), "/", "_"))
	require.NoError(t, os.RemoveAll(runDir))
	t.Setenv("CERTBOOK_RUN_DIR", runDir)
}

// ages runs a scenario on the default lab and on the aged one, which takes long.
func ages(t *testing.T, scenario func(t *testing.T)) {
	t.Run("young", func(t *testing.T) {
		reset(t)
		scenario(t)
	})
	t.Run("aged", func(t *testing.T) {
		if testing.Short() {
			t.Skip("make e2e-all")
		}
		on(t, cluster.Options{Aged: true})
		scenario(t)
	})
}

// result is what certbook run -o json prints.
type result struct {
	Run     string `json:"run"`
	Outcome string `json:"outcome"`
	Error   string `json:"error"`
	Hosts   []struct {
		Name     string           `json:"name"`
		Outcome  string           `json:"outcome"`
		Findings []engine.Finding `json:"findings"`
		Steps    []step           `json:"steps"`
	} `json:"hosts"`

	code   int
	stderr string
	took   time.Duration
}

type step struct {
	ID       string   `json:"id"`
	Action   string   `json:"action"`
	Status   string   `json:"status"`
	Warnings []string `json:"warnings"`
	Millis   int64    `json:"ms"`
	Changes  []change `json:"changes"`
	Done     []change `json:"done"`
}

type change struct {
	Subject string `json:"subject"`
	From    string `json:"from"`
	To      string `json:"to"`
}

// findings returns what all hosts report, with how to fix it, one line each.
func (r result) findings() string {
	var list strings.Builder
	for _, h := range r.Hosts {
		for _, f := range h.Findings {
			fmt.Fprintf(&list, "%s: %s: %s\n", h.Name, f.What, f.Cure)
		}
	}
	return list.String()
}

// steps returns a host's steps by their ids.
func (r result) steps(host string) map[string]step {
	steps := map[string]step{}
	for _, h := range r.Hosts {
		for _, s := range h.Steps {
			if h.Name == host {
				steps[s.ID] = s
			}
		}
	}
	return steps
}

// seconds returns what the steps on a host took.
func (r result) seconds(host string) float64 {
	sum := int64(0)
	for _, s := range r.steps(host) {
		sum += s.Millis
	}
	return float64(sum) / 1000
}

// play runs a playbook on the lab and returns how it went.
func play(t *testing.T, args ...string) result {
	t.Helper()
	args = append([]string{"run"}, args...)
	args = append(args, "-i", lab.Path("inventory.yaml"), "--yes", "-o", "json", "--run-dir", runDir)
	code, stdout, stderr, took := call(t, args...)
	var r result
	require.NoError(t, json.Unmarshal([]byte(stdout), &r), "%s\n%s", stdout, stderr)
	r.code, r.stderr, r.took = code, stderr, took
	t.Logf("certbook %s: exit code %d in %.1f s", strings.Join(args[:min(2, len(args))], " "), code, took.Seconds())
	verified, out, problem, _ := call(t, "audit", "verify", "--run-dir", runDir)
	require.Zero(t, verified, "%s%s", out, problem)
	return r
}

// succeeds is play of what must go well. On an aged lab it ends with findings:
// what is wrong there and is for people to put right.
func succeeds(t *testing.T, args ...string) result {
	t.Helper()
	r := play(t, args...)
	found := 0
	for _, h := range r.Hosts {
		found += len(engine.Problems(h.Findings)) // A warning does not change the exit code.
		for _, f := range h.Findings {
			t.Logf("%s: %s: %s", h.Name, f.What, f.Cure)
		}
	}
	requireDone(t, r.code, r.stderr)
	require.Equal(t, "ok", r.Outcome, r.stderr)
	require.Equal(t, r.code == attention, found > 0, r.stderr)
	return r
}

const attention = 3 // the exit code with findings

// requireDone proves by its exit code that a run went well.
func requireDone(t *testing.T, code int, said string) {
	t.Helper()
	if code != attention || !lab.Aged {
		require.Zero(t, code, said)
	}
}

// call runs certbook.
func call(t *testing.T, args ...string) (code int, stdout, stderr string, took time.Duration) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), certbook, args...)
	cmd.Env = append(os.Environ(), "SSH_AUTH_SOCK=")
	var out, problem bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problem
	began := time.Now()
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), problem.String(), time.Since(began)
}

// figures keeps lines of figures as an artifact and prints them.
func figures(t *testing.T, format string, args ...any) {
	t.Helper()
	line := fmt.Sprintf(format, args...)
	t.Log(line)
	f, err := os.OpenFile(artifact, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	require.NoError(t, err)
	_, err = fmt.Fprintf(f, "%s %s: %s\n", time.Now().UTC().Format(time.RFC3339), t.Name(), line)
	require.NoError(t, err)
	require.NoError(t, f.Close())
}

// newTally counts the cases of a scenario, and keeps its line beside the figures.
func newTally(t *testing.T, setting string, cases int) *counts.Tally {
	file := filepath.Join(filepath.Dir(artifact), "counts.txt")
	return counts.New(t, counts.Scenario{Setting: setting, Cases: cases, Commit: commit, File: file})
}

// nodesOf describes the nodes of a lab, for the line of a tally.
func nodesOf(layout cluster.Options) string {
	nodes := fmt.Sprintf("%d masters", layout.Masters)
	if layout.Masters == 1 {
		nodes = "1 master"
	}
	if layout.Worker || layout.Life {
		nodes += ", 1 worker"
	}
	return nodes
}

// patience is how long a test waits for what has to come. It bounds no
// performance: a busy machine takes over a minute for what usually takes seconds,
// as a kubelet that has lost its API server asks it ever more rarely.
const patience = 3 * time.Minute

// eventually tries until there is no error.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	within(t, patience, try)
}

// within is eventually for what may take even longer.
func within(t *testing.T, limit time.Duration, try func() error) {
	t.Helper()
	deadline := time.Now().Add(limit)
	for {
		began := time.Now()
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("not within %s: %v", limit, err)
		}
		time.Sleep(cluster.Pause(began))
	}
}

// shell runs a script on a master.
func shell(t *testing.T, n cluster.Node, script string) string {
	t.Helper()
	out, err := lab.Shell(t.Context(), n, script)
	require.NoError(t, err, n.Host)
	return out
}

// containers returns the running control-plane containers of all masters: by
// host and component, the process's id and start time. One that is just being started
// is waited for.
func containers(t *testing.T) map[string]string {
	t.Helper()
	var all map[string]string
	eventually(t, func() error {
		all = map[string]string{}
		for _, n := range lab.Nodes {
			out := shell(t, n, `for c in etcd kube-apiserver kube-controller-manager kube-scheduler; do
	for p in $(pgrep -f "^$c "); do echo "$c $p $(cut -d" " -f22 /proc/$p/stat)"; done
done`)
			for line := range strings.Lines(out) {
				f := strings.Fields(line)
				all[n.Host+"/"+f[0]] += strings.Join(f[1:], "@")
			}
		}
		if len(all) != 4*len(lab.Nodes) {
			return fmt.Errorf("these run: %v", all)
		}
		return nil
	})
	return all
}
