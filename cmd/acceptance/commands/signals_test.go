package commands_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// blocked is a run whose first step reads from gate until that is closed.
type blocked struct {
	*clitest.Process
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
func startBlocked(t *testing.T, with ...func(*clitest.Process)) *blocked {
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
	b := &blocked{Process: clitest.Prepare(t, "run", playbook, "-i", emptyHost(t), "--yes", "--run-dir", runs), dir: dir, runs: runs}
	for _, f := range with {
		f(b.Process)
	}
	b.Starts(t)
	require.Eventually(t, func() bool {
		var err error
		b.gate, err = os.OpenFile(fifo, os.O_WRONLY|syscall.O_NONBLOCK, 0) // fails while nobody reads
		return err == nil || len(b.Ended) > 0
	}, clitest.Patience, clitest.Tick, "the step does not begin")
	require.Emptyf(t, b.Ended, "certbook has ended:\n%s%s", &b.Out, &b.Errors)
	t.Cleanup(func() { b.gate.Close() })
	return b
}

// stopped checks that no step after the first was run, and that the log says so.
func (b *blocked) stopped(t *testing.T, left string) {
	t.Helper()
	require.Contains(t, b.Errors.String(), "interrupted: no further step is started\n")
	require.NoFileExists(t, filepath.Join(b.dir, "second"))
	require.NoFileExists(t, filepath.Join(b.dir, "third"))
	code, _, _ := clitest.Certbook(t, "audit", "verify", "--run-dir", b.runs)
	require.Zero(t, code)
	_, log, _ := clitest.Certbook(t, "audit", "show", "--run-dir", b.runs, "-o", "json")
	require.Contains(t, log, `"event":"interrupted"`)
	require.Contains(t, log, left)
}

func TestInterruptOnce(t *testing.T) {
	for sig, code := range map[syscall.Signal]int{syscall.SIGINT: 130, syscall.SIGTERM: 143, syscall.SIGHUP: 129} {
		t.Run(sig.String(), func(t *testing.T) {
			b := startBlocked(t)
			b.Interrupts(t, sig)
			b.Errors.Waits(t, sig.String()+": stopping after the current step; repeat to stop immediately\n")
			if sig == syscall.SIGHUP {
				b.Interrupts(t, sig) // one closed terminal sends several
			}
			_, err := b.gate.WriteString("still here")
			require.NoError(t, err, "the step goes on")
			require.NoError(t, b.gate.Close())
			require.Equal(t, code, b.Ends(t))
			require.Contains(t, b.Errors.String(), "first                  changed")
			require.Contains(t, b.Out.String(), "localhost: partly changed\n")
			require.Regexp(t, `certbook: interrupted\nnext: finish the run: certbook resume \S+ --run-dir `,
				b.Errors.String())
			b.stopped(t, `"left":["localhost/second","localhost/third"]`)
		})
	}
}

func TestInterruptTwice(t *testing.T) {
	b := startBlocked(t)
	b.Interrupts(t, syscall.SIGINT)
	b.Errors.Waits(t, "stopping after the current step")
	b.Interrupts(t, syscall.SIGINT)
	code := b.Ends(t)
	require.Contains(t, b.Errors.String(), "interrupt: stopping immediately\n")
	_, err := b.gate.WriteString("anybody?")
	require.ErrorIs(t, err, syscall.EPIPE, "the step's command goes on")
	// What the command has done by then nobody knows, and nothing brings it back.
	require.Equal(t, 130, code)
	require.Regexp(t, `(?m)^certbook: interrupted\nnext: finish the run: certbook resume \S+ --run-dir \S+$`,
		b.Errors.String())
	require.Contains(t, b.Out.String(), "localhost: partly changed; failed at step first\n")
	b.stopped(t, `"left":["localhost/first","localhost/second","localhost/third"]`)
}

// TestReaderGone checks that a run continues if nobody reads its output any more.
func TestReaderGone(t *testing.T) {
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	b := startBlocked(t, func(r *clitest.Process) { r.Stdout, r.Stderr = writer, writer })
	require.NoError(t, writer.Close())
	require.NoError(t, reader.Close())
	require.NoError(t, b.gate.Close())
	require.Equal(t, 3, b.Ends(t), "the report could not be printed")
	require.FileExists(t, filepath.Join(b.dir, "third"))
	code, _, _ := clitest.Certbook(t, "audit", "verify", "--run-dir", b.runs)
	require.Zero(t, code)
}

// TestQuitStopsAtOnce checks that SIGQUIT also leaves a complete log and no lock.
func TestQuitStopsAtOnce(t *testing.T) {
	b := startBlocked(t)
	b.Interrupts(t, syscall.SIGQUIT)
	require.Equal(t, 131, b.Ends(t))
	require.Contains(t, b.Errors.String(), "quit: stopping immediately\n")
	b.stopped(t, `"left":["localhost/first","localhost/second","localhost/third"]`)
}

// TestNohup checks that closing the terminal does not interrupt a run that was started
// with nohup.
func TestNohup(t *testing.T) {
	b := startBlocked(t, func(r *clitest.Process) {
		sh, err := exec.LookPath("sh")
		require.NoError(t, err)
		r.Path, r.Args = sh, append([]string{"sh", "-c", `trap '' HUP; exec "$@"`, "sh"}, r.Args...)
	})
	b.Interrupts(t, syscall.SIGHUP)
	require.NoError(t, b.gate.Close())
	require.Zero(t, b.Ends(t))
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
		r := clitest.Prepare(t, verb, playbook, "-i", inventory)
		if verb == "run" {
			r.Args = append(r.Args, "--yes", "--run-dir", t.TempDir())
		}
		r.Stdout = full
		r.Starts(t)
		require.Equal(t, code, r.Ends(t), verb)
		require.Contains(t, r.Errors.String(), "no space left on device", verb)
	}
}
