package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// patience is how long a test waits for something on a busy machine, tick how often it
// checks.
const (
	patience = 5 * time.Minute
	tick     = 10 * time.Millisecond
)

// output collects what a process prints.
type output struct {
	mu    sync.Mutex
	text  bytes.Buffer
	ended atomic.Bool // the process has ended
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// waits waits for a text, but not longer than the process runs.
func (o *output) waits(t *testing.T, text string) {
	t.Helper()
	require.Eventually(t, func() bool { return o.ended.Load() || strings.Contains(o.String(), text) }, patience, tick, "no %q", text)
	require.Contains(t, o.String(), text)
}

// running is certbook as a separate process with its own process group, as when started by
// a shell.
type running struct {
	*exec.Cmd
	stdout, stderr output
	ended          chan error
}

func start(t *testing.T, args ...string) *running {
	t.Helper()
	r := prepare(t, args...)
	r.starts(t)
	return r
}

func prepare(t *testing.T, args ...string) *running {
	t.Helper()
	r := &running{Cmd: exec.Command("certbook", args...), ended: make(chan error, 1)} // TestMain has put it into PATH
	r.Stdout, r.Stderr = &r.stdout, &r.stderr
	r.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	r.WaitDelay = patience
	return r
}

func (r *running) starts(t *testing.T) {
	t.Helper()
	// What the tests were started with, nohup for instance, is not for this process:
	// signals that are caught here are as usual there.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	require.NoError(t, r.Start())
	go func() {
		err := r.Wait()
		r.stdout.ended.Store(true)
		r.stderr.ended.Store(true)
		r.ended <- err
	}()
	t.Cleanup(func() {
		// The ID of a process that has ended may belong to a process of another test by now.
		if !r.stdout.ended.Load() {
			_ = syscall.Kill(-r.Process.Pid, syscall.SIGKILL)
		}
	})
}

// interrupts sends a signal to the process group, like a terminal.
func (r *running) interrupts(t *testing.T, sig syscall.Signal) {
	t.Helper()
	require.NoError(t, syscall.Kill(-r.Process.Pid, sig))
}

// ends waits for the process and returns its exit code.
func (r *running) ends(t *testing.T) int {
	t.Helper()
	select {
	case err := <-r.ended:
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) {
			t.Fatal(err)
		}
	case <-time.After(patience):
		t.Fatalf("certbook does not end:\n%s", r.stderr.String())
	}
	t.Logf("exit %d\n%s%s", r.ProcessState.ExitCode(), r.stdout.String(), r.stderr.String())
	return r.ProcessState.ExitCode()
}

// blocked is a run whose first step reads from gate until that is closed.
type blocked struct {
	*running
	dir, runs string
	gate      *os.File
}

// emptyHost returns an inventory whose only host is an empty directory of this machine, so
// that a run needs no root.
func emptyHost(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	inventory := filepath.Join(dir, "inventory.yaml")
	require.NoError(t, os.Mkdir(filepath.Join(dir, "root"), 0o755))
	require.NoError(t, os.WriteFile(inventory, fmt.Appendf(nil, "version: 1\nhosts: {localhost: {connection: local, root: %s/root}}\n", dir), 0o600))
	return inventory
}

// startBlocked starts the playbook and returns once its first step is running.
func startBlocked(t *testing.T, with ...func(*running)) *blocked {
	t.Helper()
	dir := t.TempDir()
	fifo, runs, playbook := filepath.Join(dir, "gate"), filepath.Join(dir, "runs"), filepath.Join(dir, "p.yaml")
	require.NoError(t, syscall.Mkfifo(fifo, 0o600))
	require.NoError(t, os.WriteFile(playbook, fmt.Appendf(nil, `version: 1
name: p
plays:
- name: one
  hosts: all
  steps:
  - {id: first, action: run-command, with: {argv: [cat, %s]}}
  - {id: second, action: run-command, with: {argv: [touch, %s/second]}}
- name: two
  hosts: all
  steps: [{id: third, action: run-command, with: {argv: [touch, %s/third]}}]
`, fifo, dir, dir), 0o600))
	b := &blocked{running: prepare(t, "run", playbook, "-i", emptyHost(t), "--yes", "--run-dir", runs), dir: dir, runs: runs}
	for _, f := range with {
		f(b.running)
	}
	b.starts(t)
	require.Eventually(t, func() bool {
		var err error
		b.gate, err = os.OpenFile(fifo, os.O_WRONLY|syscall.O_NONBLOCK, 0) // fails while nobody reads
		return err == nil || len(b.ended) > 0
	}, patience, tick, "the step does not begin")
	require.Emptyf(t, b.ended, "certbook has ended:\n%s%s", &b.stdout, &b.stderr)
	t.Cleanup(func() { b.gate.Close() })
	return b
}

// stopped checks that no step after the first was run, and that the log says so.
func (b *blocked) stopped(t *testing.T, left string) {
	t.Helper()
	require.Contains(t, b.stderr.String(), "interrupted: no further step is started\n")
	require.NoFileExists(t, filepath.Join(b.dir, "second"))
	require.NoFileExists(t, filepath.Join(b.dir, "third"))
	code, _, _ := certbook(t, "audit", "verify", "--run-dir", b.runs)
	require.Zero(t, code)
	_, log, _ := certbook(t, "audit", "show", "--run-dir", b.runs, "-o", "json")
	require.Contains(t, log, `"event":"interrupted"`)
	require.Contains(t, log, left)
}

func TestInterruptOnce(t *testing.T) {
	for sig, code := range map[syscall.Signal]int{syscall.SIGINT: 130, syscall.SIGTERM: 143, syscall.SIGHUP: 129} {
		t.Run(sig.String(), func(t *testing.T) {
			b := startBlocked(t)
			b.interrupts(t, sig)
			b.stderr.waits(t, sig.String()+": stopping after the current step; repeat to stop immediately\n")
			if sig == syscall.SIGHUP {
				b.interrupts(t, sig) // one closed terminal sends several
			}
			_, err := b.gate.WriteString("still here")
			require.NoError(t, err, "the step goes on")
			require.NoError(t, b.gate.Close())
			require.Equal(t, code, b.ends(t))
			require.Contains(t, b.stderr.String(), "first                  changed")
			require.Contains(t, b.stdout.String(), "localhost: interrupted\n")
			require.Regexp(t, `certbook: interrupted; not done: localhost/second, localhost/third; continue with 'certbook resume \S+ --run-dir `, b.stderr.String())
			b.stopped(t, `"left":["localhost/second","localhost/third"]`)
		})
	}
}

func TestInterruptTwice(t *testing.T) {
	b := startBlocked(t)
	b.interrupts(t, syscall.SIGINT)
	b.stderr.waits(t, "stopping after the current step")
	b.interrupts(t, syscall.SIGINT)
	code := b.ends(t)
	require.Contains(t, b.stderr.String(), "interrupt: stopping immediately\n")
	_, err := b.gate.WriteString("anybody?")
	require.ErrorIs(t, err, syscall.EPIPE, "the step's command goes on")
	// What the command has done by then nobody knows, and nothing brings it back.
	require.Equal(t, 130, code)
	require.Regexp(t, `(?m)^certbook: interrupted; not done: localhost/first, localhost/second, localhost/third; continue with 'certbook resume \S+ --run-dir \S+'; localhost needs manual attention$`, b.stderr.String())
	require.Contains(t, b.stdout.String(), "localhost: failed, needs manual attention\n")
	b.stopped(t, `"left":["localhost/first","localhost/second","localhost/third"]`)
}

// TestReaderGone checks that a run continues if nobody reads its output any more.
func TestReaderGone(t *testing.T) {
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	b := startBlocked(t, func(r *running) { r.Stdout, r.Stderr = writer, writer })
	require.NoError(t, writer.Close())
	require.NoError(t, reader.Close())
	require.NoError(t, b.gate.Close())
	require.Equal(t, 3, b.ends(t), "the report could not be printed")
	require.FileExists(t, filepath.Join(b.dir, "third"))
	code, _, _ := certbook(t, "audit", "verify", "--run-dir", b.runs)
	require.Zero(t, code)
}

// TestQuitStopsAtOnce checks that SIGQUIT also leaves a complete log and no lock.
func TestQuitStopsAtOnce(t *testing.T) {
	b := startBlocked(t)
	b.interrupts(t, syscall.SIGQUIT)
	require.Equal(t, 131, b.ends(t))
	require.Contains(t, b.stderr.String(), "quit: stopping immediately\n")
	b.stopped(t, `"left":["localhost/first","localhost/second","localhost/third"]`)
}

// TestNohup checks that closing the terminal does not interrupt a run that was started
// with nohup.
func TestNohup(t *testing.T) {
	b := startBlocked(t, func(r *running) {
		sh, err := exec.LookPath("sh")
		require.NoError(t, err)
		r.Path, r.Args = sh, append([]string{"sh", "-c", `trap '' HUP; exec "$@"`, "sh"}, r.Args...)
	})
	b.interrupts(t, syscall.SIGHUP)
	require.NoError(t, b.gate.Close())
	require.Zero(t, b.ends(t))
	require.FileExists(t, filepath.Join(b.dir, "third"))
}

func TestFullOutput(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	require.NoError(t, err)
	defer full.Close()
	playbook := filepath.Join(t.TempDir(), "p.yaml")
	require.NoError(t, os.WriteFile(playbook, []byte(`version: 1
name: p
plays: [{name: one, hosts: all, steps: [{id: first, action: run-command, with: {argv: ["true"]}}]}]
`), 0o600))
	inventory := emptyHost(t)
	for verb, code := range map[string]int{"plan": 1, "run": 3} {
		r := prepare(t, verb, playbook, "-i", inventory)
		if verb == "run" {
			r.Args = append(r.Args, "--yes", "--run-dir", t.TempDir())
		}
		r.Stdout = full
		r.starts(t)
		require.Equal(t, code, r.ends(t), verb)
		require.Contains(t, r.stderr.String(), "no space left on device", verb)
	}
}
