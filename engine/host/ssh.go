package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"certbook/schema/display"
)

const (
	maxSessions         = 8 // per connection; OpenSSH's MaxSessions is 10
	maxMissedKeepAlives = 3 // unanswered keepalive probes after which a connection is closed

	lateAnswer = 3 * time.Second
)

// remote is one connection to a machine behind SSH, with a session for each program.
type remote struct {
	clients      []*ssh.Client // the jump hosts in order, then the machine
	slots        chan struct{} // has one value for each session that is open or being opened
	done         chan struct{} // closed by close
	gone         chan struct{} // closed when the connection has ended
	tasks        sync.WaitGroup
	longSessions atomic.Int32 // sessions that remain open, such as that of the lock
	stalls       atomic.Int32 // So many keepalive probes were answered late.
	freeSession  func() bool  // ends a session that is not necessary, and reports whether there are any; may be nil

	mu   sync.Mutex
	lost error // why the connection has ended
	once sync.Once
}

func newRemote(clients []*ssh.Client, keepAlive time.Duration) *remote {
	r := &remote{clients: clients, slots: make(chan struct{}, maxSessions), done: make(chan struct{}), gone: make(chan struct{})}
	r.tasks.Go(func() {
		defer close(r.gone)
		if err := r.client().Wait(); err != nil {
			r.setLostErr(err)
		}
	})
	if keepAlive > 0 {
		r.tasks.Go(func() { r.sendKeepAlives(keepAlive) })
	}
	return r
}

func (r *remote) client() *ssh.Client { return r.clients[len(r.clients)-1] }

// setLostErr records the first reason why the connection has ended.
func (r *remote) setLostErr(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if isHangUp(err) {
		err = &explainedError{display.Message("the host or the network has closed it"), err}
	}
	if r.lost == nil {
		r.lost = &lossError{err, time.Now()}
	}
}

// lossError says why a connection has ended, and when.
type lossError struct {
	error
	at time.Time
}

func (e *lossError) Unwrap() error { return e.error }

// LostAt lets the engine find the hosts that were lost together.
func (e *lossError) LostAt() time.Time { return e.at }

func (r *remote) lostErr(err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lost != nil {
		return r.lost
	}
	return err
}

// isAlive asks the server whether the connection still works. A request may fail before its end is recorded.
func (r *remote) isAlive() bool {
	_, _, err := r.client().SendRequest("keepalive@openssh.com", true, nil)
	if err != nil {
		r.setLostErr(err)
	}
	return err == nil
}

// explain returns the error of a request, or says that the connection was lost.
func (r *remote) explain(ctx context.Context, err error) error {
	if ctx.Err() != nil || r.isAlive() {
		return err
	}
	return connectionLost(r.lostErr(err))
}

func connectionLost(reason error) error { return display.Errorf("the connection was lost: %w", reason) }

// startTask starts a task unless the connection has ended, because close may be waiting for the tasks by then.
func (r *remote) startTask(task func()) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lost != nil {
		return connectionLost(r.lost)
	}
	r.tasks.Go(task)
	return nil
}

// sendKeepAlives sends keepalive probes until the connection ends.
func (r *remote) sendKeepAlives(every time.Duration) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-r.done:
			return
		case <-tick.C:
		}
		answer, sent := make(chan error, 1), time.Now()
		r.tasks.Go(func() {
			_, _, err := r.client().SendRequest("keepalive@openssh.com", true, nil)
			if time.Since(sent) > lateAnswer {
				r.stalls.Add(1)
			}
			answer <- err
		})
		timeout := time.NewTimer(maxMissedKeepAlives * every)
		select {
		case err := <-answer:
			timeout.Stop()
			if err != nil {
				return
			}
		case <-r.done:
			timeout.Stop()
			return
		case <-timeout.C:
			r.setLostErr(display.WithFix(display.Errorf("no response from the host for %v", maxMissedKeepAlives*every),
				display.Message("check that it is running")))
			r.hangUp()
			return
		}
	}
}

func closeAll(clients []*ssh.Client) {
	for _, client := range slices.Backward(clients) {
		client.Close()
	}
}

// hangUp closes the connection to the machine. Those to its jump hosts stay, unless they do not answer either.
func (r *remote) hangUp() {
	go r.client().Close()
	select {
	case <-r.gone:
	case <-time.After(lateAnswer):
		closeAll(r.clients)
	}
}

func (r *remote) close() error { return r.end(func() { closeAll(r.clients) }) }

// closeExceptJumpHosts is close for a connection that is to be replaced.
func (r *remote) closeExceptJumpHosts() error { return r.end(r.hangUp) }

// end calls hangUp, and waits for the sessions.
func (r *remote) end(hangUp func()) error {
	r.once.Do(func() {
		r.setLostErr(errors.New("the connection is closed"))
		close(r.done)
		hangUp()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			r.tasks.Wait()
		}()
		timeout := time.NewTimer(grace + 2*time.Second)
		defer timeout.Stop()
		select {
		case <-ended:
		case <-timeout.C: // A session may block forever; see run.
		}
	})
	return nil
}

type exitResult struct {
	code int
	err  error
}

// run runs a program in its own session. If ctx or the connection ends, run waits for
// the session for as long as ending the program may take. Then run returns anyway,
// because a session that is being opened while the connection is lost may block forever
// (in ssh's OpenChannel).
func (r *remote) run(ctx context.Context, p process) (int, error) {
	line, err := commandLine(p.argv)
	if err != nil {
		return -1, err
	}
	select {
	case r.slots <- struct{}{}:
	case <-ctx.Done():
		return -1, context.Cause(ctx)
	case <-r.done:
		return -1, r.lostErr(nil)
	}
	result := make(chan exitResult, 1)
	err = r.startTask(func() {
		defer func() { <-r.slots }()
		code, err := r.session(ctx, line, p)
		result <- exitResult{code, err}
	})
	if err != nil {
		<-r.slots
		return -1, err
	}
	select {
	case e := <-result:
		return e.code, e.err
	case <-ctx.Done():
	case <-r.gone:
	}
	timeout := time.NewTimer(grace + 2*time.Second)
	defer timeout.Stop()
	select {
	case e := <-result:
		if e.err == nil || ctx.Err() == nil {
			return e.code, e.err // The program may have ended before it was cancelled.
		}
	case <-timeout.C:
	}
	if ctx.Err() == nil {
		return -1, fmt.Errorf("the connection was lost, and the command may still be running: %w", r.lostErr(errors.New("it was closed")))
	}
	return -1, context.Cause(ctx)
}

// open opens a session. If the server allows fewer sessions than are needed, open tries again when others may
// have ended. An optional session is only tried once.
func (r *remote) open(ctx context.Context, optional bool) (*ssh.Session, error) {
	for try := 1; ; try++ {
		s, err := r.client().NewSession()
		refused := errors.As(err, new(*ssh.OpenChannelError))
		if !refused || optional {
			return s, err
		}
		if err := r.giveUp(err, try); err != nil {
			return nil, err
		}
		wait := time.NewTimer(200 * time.Millisecond)
		select {
		case <-ctx.Done():
			wait.Stop()
			return nil, context.Cause(ctx)
		case <-wait.C:
		}
	}
}

// giveUp returns the error with which open ends after the server has refused a session, or nil if another try
// may succeed.
func (r *remote) giveUp(refusal error, try int) error {
	const maxTries, maxTriesAlone = 50, 10
	longLived := int(r.longSessions.Load())
	if try == maxTries {
		return refusal
	}
	if r.freeSession != nil && r.freeSession() { // A shell ends, so a session will be free soon.
		return nil
	}
	others := len(r.slots) - 1 // One slot is that of the refused session.
	switch {
	case try <= maxTriesAlone: // The server frees a session a little after it has closed it.
	case longLived > 0 && others <= longLived:
		return display.WithFix(&explainedError{display.Message("the SSH server allows only one session per connection, which is used by the lock"), refusal},
			display.Message("set MaxSessions in its sshd_config to 2 or more (%v)", refusal))
	case others <= 0:
		return refusal
	}
	return nil
}

// session runs a command line in a new session, and waits until it has ended.
func (r *remote) session(ctx context.Context, line string, p process) (int, error) {
	s, err := r.open(ctx, p.optional)
	if err != nil {
		return -1, r.explain(ctx, fmt.Errorf("open session: %w", err))
	}
	defer s.Close()
	if p.longLived {
		r.longSessions.Add(1)
		defer r.longSessions.Add(-1)
	}
	w, err := s.StdinPipe()
	if err != nil {
		return -1, err
	}
	s.Stdout, s.Stderr = p.stdout, p.stderr
	if ctx.Err() != nil {
		return -1, context.Cause(ctx)
	}
	if err := s.Start(line); err != nil {
		return -1, r.explain(ctx, fmt.Errorf("the host does not run commands: %w", err))
	}
	done, fed := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(fed)
		p.writeStdin(ctx, w, done)
	}()
	stop := context.AfterFunc(ctx, func() { endSession(s, done) })
	go closeAfterExit(s, p.exited, done)
	err = s.Wait()
	stop()
	close(done)
	s.Close()
	<-fed
	return r.status(ctx, err)
}

// closeAfterExit closes a session that a background process keeps open after its program has exited.
func closeAfterExit(s *ssh.Session, exited, done <-chan struct{}) {
	select {
	case <-done:
		return
	case <-exited:
	}
	select {
	case <-done:
	case <-time.After(grace):
		s.Close()
	}
}

// endSession gives the wrapper time to end its program, after it has seen the end of
// its input. Then it asks the server to end what is left, and closes the session.
func endSession(s *ssh.Session, done <-chan struct{}) {
	timeout := time.NewTimer(grace + time.Second)
	defer timeout.Stop()
	select {
	case <-done:
	case <-timeout.C:
		_ = s.Signal(ssh.SIGTERM)
		s.Close()
	}
}

// status converts the result of a session to an exit status.
func (r *remote) status(ctx context.Context, err error) (int, error) {
	var exit *ssh.ExitError
	switch {
	case err == nil:
		return 0, nil
	case errors.As(err, &exit):
		if n, ok := signalNumber(exit.Signal()); ok {
			return 128 + n, nil
		}
		return exit.ExitStatus(), nil
	case ctx.Err() == nil && r.isAlive() && errors.As(err, new(*ssh.ExitMissingError)):
		return -1, display.WithFix(display.Errorf("the SSH server has closed the session before the command had ended"),
			display.Message("if its sshd_config has a ChannelTimeout, increase that, or let the command print something regularly"))
	}
	return -1, fmt.Errorf("the connection was lost, and the command may still be running: %w", r.lostErr(err))
}

func signalNumber(name string) (int, bool) {
	n, ok := map[string]int{
		"HUP": 1, "INT": 2, "QUIT": 3, "ILL": 4, "ABRT": 6, "FPE": 8, "KILL": 9,
		"USR1": 10, "SEGV": 11, "USR2": 12, "PIPE": 13, "ALRM": 14, "TERM": 15,
	}[name]
	return n, ok
}

// forward connects to an address by the machine's own port forwarding.
func (r *remote) forward(ctx context.Context, address string) (net.Conn, error) {
	return r.client().DialContext(ctx, "tcp", address)
}

func (r *remote) dial(ctx context.Context, address string) (net.Conn, error) {
	c, err := r.forward(ctx, address)
	if forbidsForwarding(err) {
		return r.stream(ctx, address)
	}
	if refusal, ok := errors.AsType[*ssh.OpenChannelError](err); ok && refusal.Reason == ssh.ConnectionFailed {
		return nil, &explainedError{strings.ToLower(refusal.Message), err} // The error's own text reads as if SSH had failed.
	}
	if err != nil {
		return nil, r.explain(ctx, err)
	}
	return c, nil
}

// forbidsForwarding reports whether an error is that of a server with AllowTcpForwarding no.
func forbidsForwarding(err error) bool {
	refusal, ok := errors.AsType[*ssh.OpenChannelError](err)
	return ok && (refusal.Reason == ssh.Prohibited || refusal.Reason == ssh.UnknownChannelType)
}
