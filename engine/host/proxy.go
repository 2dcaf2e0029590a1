package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"certbook/engine/system"

	"golang.org/x/crypto/ssh"
)

// dial opens the connection to one hop: through the previous hop, through the
// ProxyCommand of the configuration, or directly.
func (p *hop) dial(ctx context.Context, via *ssh.Client) (net.Conn, error) {
	switch {
	case via != nil:
		conn, err := via.DialContext(ctx, "tcp", p.address())
		return conn, explainDial(p.address(), err)
	case p.ProxyCommand != "":
		return startProxy(p.ProxyCommand)
	}
	network := map[string]string{"": "tcp", "inet": "tcp4", "inet6": "tcp6"}[p.Family]
	conn, err := new(net.Dialer).DialContext(ctx, network, p.address())
	return conn, explainDial(p.address(), err)
}

// proxy is a connection through the standard input and output of a ProxyCommand.
type proxy struct {
	net.Conn // our end of the socket
	cmd      *exec.Cmd
	stderr   *outputTail
	ended    chan struct{}
	once     sync.Once
}

// startProxy starts a ProxyCommand with the user's shell, like OpenSSH's client.
func startProxy(command string) (net.Conn, error) {
	shell := os.Getenv("SHELL")
	if shell == "" {
		shell = "/bin/sh"
	}
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, fmt.Errorf("ProxyCommand: %w", err)
	}
	defer ours.Close()
	defer theirs.Close()
	conn, err := net.FileConn(ours)
	if err != nil {
		return nil, fmt.Errorf("ProxyCommand: %w", err)
	}
	p := &proxy{Conn: conn, stderr: &outputTail{}, ended: make(chan struct{}), cmd: exec.Command(shell, "-c", "exec "+command)}
	p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = theirs, theirs, p.stderr
	p.cmd.SysProcAttr = system.OwnGroup(true)
	p.cmd.WaitDelay = time.Second
	if err := p.cmd.Start(); err != nil {
		conn.Close()
		return nil, fmt.Errorf("ProxyCommand: %w", err)
	}
	go func() {
		defer close(p.ended)
		_ = p.cmd.Wait()
	}()
	return p, nil
}

// Read and Write return the command's standard error if it has ended.
func (p *proxy) Read(b []byte) (int, error) {
	n, err := p.Conn.Read(b)
	return n, p.explain(err)
}

func (p *proxy) Write(b []byte) (int, error) {
	n, err := p.Conn.Write(b)
	return n, p.explain(err)
}

// explain replaces an error of the socket by the reason why the command has ended, if that is known.
func (p *proxy) explain(err error) error {
	if err == nil || errors.Is(err, net.ErrClosed) {
		return err
	}
	timeout := time.NewTimer(time.Second)
	defer timeout.Stop()
	select {
	case <-p.ended:
	case <-timeout.C:
	}
	if stderr := p.stderr.String(); stderr != "" {
		return fmt.Errorf("ProxyCommand ended: %s", stderr)
	}
	select {
	case <-p.ended:
		return fmt.Errorf("ProxyCommand ended (%s)", p.cmd.ProcessState)
	default:
		return err
	}
}

func (p *proxy) Close() error {
	err := p.Conn.Close()
	p.once.Do(func() {
		select {
		case <-p.ended:
		default:
			_ = system.SignalGroup(p.cmd.Process, syscall.SIGHUP)
		}
	})
	return err
}

// outputTail keeps the end of a program's output, in one line.
type outputTail struct {
	mu   sync.Mutex
	text []byte
}

func (t *outputTail) Write(b []byte) (int, error) {
	const maxLength = 400
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, b...)
	if excess := len(t.text) - maxLength; excess > 0 {
		t.text = t.text[excess:]
	}
	return len(b), nil
}

func (t *outputTail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(strings.Fields(string(bytes.ToValidUTF8(t.text, nil))), " ")
}
