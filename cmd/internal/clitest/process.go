package clitest

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Patience is how long a test waits for something on a busy machine, and Tick is how often it
// checks.
const (
	Patience = 5 * time.Minute
	Tick     = 10 * time.Millisecond
)

// Output collects what a process prints.
type Output struct {
	mu    sync.Mutex
	text  bytes.Buffer
	Ended atomic.Bool // the process has ended
}

// Write implements io.Writer.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// Waits waits for a text, but not longer than the process runs.
func (o *Output) Waits(t *testing.T, text string) {
	t.Helper()
	require.Eventually(t, func() bool { return o.Ended.Load() || strings.Contains(o.String(), text) }, Patience, Tick, "no %q", text)
	require.Contains(t, o.String(), text)
}

// Process is certbook as a separate process with its own process group, as when started by
// a shell.
type Process struct {
	*exec.Cmd
	Out, Errors Output
	Ended       chan error
}

// Start starts certbook with these arguments.
func Start(t *testing.T, args ...string) *Process {
	t.Helper()
	r := Prepare(t, args...)
	r.Starts(t)
	return r
}

// Prepare is like Start, but the caller can change the process before it calls Starts.
func Prepare(t *testing.T, args ...string) *Process {
	t.Helper()
	r := &Process{Cmd: exec.Command("certbook", args...), Ended: make(chan error, 1)} // Main has put it into PATH
	r.Stdout, r.Stderr = &r.Out, &r.Errors
	r.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	r.WaitDelay = Patience
	return r
}

// Starts starts the process. If it still runs when the test ends, its process group is killed.
func (r *Process) Starts(t *testing.T) {
	t.Helper()
	// What the tests were started with, nohup for instance, is not for this process:
	// signals that are caught here are as usual there.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	require.NoError(t, r.Start())
	go func() {
		err := r.Wait()
		r.Out.Ended.Store(true)
		r.Errors.Ended.Store(true)
		r.Ended <- err
	}()
	t.Cleanup(func() {
		// The ID of a process that has ended may belong to a process of another test by now.
		if !r.Out.Ended.Load() {
			_ = syscall.Kill(-r.Process.Pid, syscall.SIGKILL)
		}
	})
}

// Interrupts sends a signal to the process group, like a terminal.
func (r *Process) Interrupts(t *testing.T, sig syscall.Signal) {
	t.Helper()
	require.NoError(t, syscall.Kill(-r.Process.Pid, sig))
}

// Ends waits for the process and returns its exit code.
func (r *Process) Ends(t *testing.T) int {
	t.Helper()
	select {
	case err := <-r.Ended:
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) {
			t.Fatal(err)
		}
	case <-time.After(Patience):
		t.Fatalf("certbook does not end:\n%s", r.Errors.String())
	}
	t.Logf("exit %d\n%s%s", r.ProcessState.ExitCode(), r.Out.String(), r.Errors.String())
	return r.ProcessState.ExitCode()
}
