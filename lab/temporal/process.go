package temporal

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// Process is a program in the background: the server, a worker or a sandbox.
type Process struct {
	Cmd *exec.Cmd

	log   string
	ended chan struct{}
}

// Spawn starts a program that writes to a new log. Ctrl-C does not reach it.
func Spawn(cmd *exec.Cmd, log string) (*Process, error) {
	f, err := os.Create(log)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = f, f, withParent()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Process{cmd, log, make(chan struct{})}
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		close(p.ended)
	}()
	return p, nil
}

// Output returns what the program has written.
func (p *Process) Output() string {
	text, _ := os.ReadFile(p.log)
	return string(text)
}

// Await waits until the program has written a text.
func (p *Process) Await(ctx context.Context, text string) error {
	for !strings.Contains(p.Output(), text) {
		select {
		case <-time.After(50 * time.Millisecond):
		case <-p.ended:
			if !strings.Contains(p.Output(), text) {
				return fmt.Errorf("%s: %s\n%s", p.Cmd, p.Cmd.ProcessState, p.Output())
			}
		case <-ctx.Done():
			return fmt.Errorf("%s has not said %q: %w\n%s", p.Cmd, text, ctx.Err(), p.Output())
		}
	}
	return nil
}

// Signal sends a signal, unless the program has ended.
func (p *Process) Signal(sig syscall.Signal) { _ = p.Cmd.Process.Signal(sig) }

// Kill ends the program at once, but not those that it has started.
func (p *Process) Kill() {
	p.Signal(syscall.SIGKILL)
	<-p.ended
}

// Stop asks the program to end, and kills it after a minute.
func (p *Process) Stop() {
	p.Signal(syscall.SIGTERM)
	p.Signal(syscall.SIGCONT)
	select {
	case <-p.ended:
	case <-time.After(time.Minute):
		p.Kill()
	}
}
