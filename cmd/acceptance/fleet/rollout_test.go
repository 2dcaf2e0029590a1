package fleet_test

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/cmd/internal/clitest"
	"certbook/cmd/internal/fleet"
	"certbook/engine/history"
)

// gated is a fleet of the clusters a and b. Its playbook writes a file, and then reads from a gate until
// that is closed.
type gated struct {
	*testing.T
	dir string
}

func newGated(t *testing.T) gated {
	t.Helper()
	g := gated{t, t.TempDir()}
	for _, name := range []string{"a", "b"} {
		require.NoError(t, os.Mkdir(g.path(name), 0o700))
		require.NoError(t, syscall.Mkfifo(g.path(name+".gate"), 0o600))
		g.write(name+".yaml", "version: 1\nhosts: {m1: {connection: local, root: %s}}\ngroups: {masters: {hosts: [m1]}}\nvars: {gate: %[1]s.gate}\n", g.path(name))
	}
	g.write("fleet.yaml", "version: 1\nclusters: [{inventory: %s}, {inventory: b.yaml}]\n", "a.yaml")
	g.write("p.yaml", `version: 1
name: p
vars: {gate: %q}
plays:
- name: one
  hosts: masters
  steps:
  - {id: write, action: write-file, with: {text: new, dest: /made}}
  - {id: wait, action: run-command, with: {argv: [cat, "${vars.gate}"], harmless: true}}
  - {id: last, action: write-file, with: {text: new, dest: /last}}
`, "")
	return g
}

func (g gated) path(name string) string { return filepath.Join(g.dir, name) }

func (g gated) write(name, format string, args ...any) {
	g.Helper()
	require.NoError(g, os.WriteFile(g.path(name), fmt.Appendf(nil, format, args...), 0o600))
}

func (g gated) command() *clitest.Process {
	return clitest.Prepare(g.T, "fleet", "run", g.path("fleet.yaml"), g.path("p.yaml"), "--yes", "--run-dir", g.path("runs"))
}

func (g gated) start() *clitest.Process {
	r := g.command()
	r.Starts(g.T)
	return r
}

// reached waits until a cluster reads from its gate.
func (g gated) reached(cluster string) (gate *os.File) {
	g.Helper()
	require.Eventually(g, func() bool {
		gate, _ = os.OpenFile(g.path(cluster+".gate"), os.O_WRONLY|syscall.O_NONBLOCK, 0) // fails while nobody reads
		return gate != nil
	}, clitest.Patience, clitest.Tick, "%s does not begin", cluster)
	g.Cleanup(func() { gate.Close() })
	return gate
}

func (g gated) open(cluster string) {
	g.Helper()
	require.NoError(g, os.Remove(g.path(cluster+".gate")))
	g.write(cluster+".gate", "%s", "")
}

// runs returns how the runs of a cluster have ended.
func (g gated) runs(cluster string) (states []string) {
	runs, _ := history.Dir(g.path("runs/fleets/fleet/clusters/" + cluster)).Runs()
	for _, r := range runs {
		states = append(states, r.State())
	}
	return states
}

// tasks returns the processes of tasks on a cluster.
func (g gated) tasks(cluster string) (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range files {
		if line, _ := os.ReadFile(file); bytes.Contains(line, []byte("\x00--inventory="+g.path(cluster+".yaml\x00"))) {
			var pid int
			_, _ = fmt.Sscanf(file, "/proc/%d/", &pid)
			pids = append(pids, pid)
		}
	}
	return pids
}

func TestFleetCtrlC(t *testing.T) {
	t.Parallel()
	g, console, shown := newGated(t), clitest.OpenTerminal(t), &clitest.Output{}
	go func() { _, _ = io.Copy(shown, console.Keyboard) }() // ends when the terminal is closed
	r := g.command()
	r.Stderr, r.Env = console.TTY, append(os.Environ(), "TERM=xterm", "CERTBOOK_PROGRESS=")
	r.Starts(t)
	gate := g.reached("a")
	shown.Waits(t, "wave all (1 of 1): 0 changed, 2 due, 0 put off, 0 failed\r\n  a  m1 wait changing")

	second := g.start()
	require.Equal(t, 1, second.Ends(t))
	require.Contains(t, second.Errors.String(), "another rollout of fleet fleet is running")

	r.Interrupts(t, syscall.SIGINT)
	shown.Waits(t, "starting nothing new")
	require.NoError(t, gate.Close())
	require.Equal(t, 130, r.Ends(t))
	require.Contains(t, r.Out.String(), "was cancelled")
	require.Equal(t, [][]string{{"ok"}, nil}, [][]string{g.runs("a"), g.runs("b")})
	_, _, stderr := clitest.Certbook(t, "status", "--run-dir", g.path("runs"))
	require.Contains(t, stderr, "Fleets are not shown here (fleet)")
}

func TestFleetAsks(t *testing.T) {
	t.Parallel()
	g, console := newGated(t), clitest.OpenTerminal(t)
	g.open("a")
	g.write("fleet.yaml", "version: 1\nclusters: [{inventory: a.yaml}]\nwaves: [{name: %s, approval: true}]\n", "prod")
	r := clitest.Prepare(t, "fleet", "run", g.path("fleet.yaml"), g.path("p.yaml"), "--run-dir", g.path("runs"))
	r.Stdin = console.TTY
	r.Starts(t)
	for _, question := range []string{"Roll this out? ", "Approve the plans of wave prod? "} {
		r.Errors.Waits(t, question)
		require.Empty(t, g.runs("a"))
		console.Types(t, "yes\n")
	}
	require.Zero(t, r.Ends(t))
	require.FileExists(t, g.path("a/last"))
}

// The playbook changes something every time, so only the task keeps it from running twice.
func TestFleetTaskIsRepeatable(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	g.open("a")
	f, err := fleet.Load(g.path("fleet.yaml"))
	require.NoError(t, err)
	program, err := exec.LookPath("certbook")
	require.NoError(t, err)
	do := func(number int) fleet.Report {
		report, err := fleet.Runner{Fleet: f, Program: program, RunDir: g.path("runs")}.Do(t.Context(), f.Clusters[0], fleet.Task{Rollout: "r", Playbook: g.path("p.yaml"), Step: fleet.Run, Number: number})
		assert.NoError(t, err)
		return report
	}
	var reports [2]fleet.Report
	var wg sync.WaitGroup
	for i := range reports {
		wg.Go(func() { reports[i] = do(2) })
	}
	wg.Wait()
	require.Equal(t, fleet.Changed, reports[0].Outcome, reports[0].Reason)
	require.Equal(t, reports[0], reports[1])
	require.Equal(t, fleet.Busy, do(1).Outcome, "an earlier task comes late")
	require.Equal(t, []string{"ok"}, g.runs("a"))
}
