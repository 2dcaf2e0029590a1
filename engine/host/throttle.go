package host

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"certbook/engine"
	"certbook/schema/display"
)

// An SSH server accepts a limited number of connections that have not logged in yet
// (MaxStartups), and closes others at random. Six masters behind one jump host are
// enough to reach this limit. A connection that was closed is retried after a pause,
// and from then on only a few at a time log in to that server.
//
// Since OpenSSH 9.8, a server also blocks an address for a while after failed logins
// (PerSourcePenalties). A client cannot tell the two cases apart, but its retries do not
// prolong a penalty, and they outlast a short one.

// maxLogins is the number of parallel logins to a server that has closed a connection.
const maxLogins = 2

// quickAnswer is the time after which a host that has not accepted the connection no longer
// keeps others waiting.
const quickAnswer = 500 * time.Millisecond

// errDropped is returned if a server closes the connection without an SSH greeting.
var errDropped = display.Errorf("the server closes the connection before the login")

// throttled contains the servers that have closed connections. Each channel has
// maxLogins slots.
var throttled sync.Map // address -> chan struct{}

// connect opens the SSH connection of one hop, through the one before it.
func (p *hop) connect(ctx context.Context, via *ssh.Client, opt SSHOptions) (*ssh.Client, error) {
	begin := time.Now()
	for try := 1; ; try++ {
		c, err := p.connectOnce(ctx, via, opt)
		if !errors.Is(err, errDropped) {
			return c, err
		}
		if time.Since(begin) > 3*p.ConnectTimeout {
			return nil, display.WithFix(display.Errorf("%s closes the connection before the login (%d attempts in %v)",
				p.address(), try, time.Since(begin).Round(time.Second)),
				display.Message("check its log for the reason; if there are many connections at once, increase MaxStartups in its sshd_config; "+
					"after failed logins, wait until PerSourcePenalties no longer blocks this address (by default, 10 minutes at most)"))
		}
		throttled.LoadOrStore(p.address(), make(chan struct{}, maxLogins))
		pause := time.NewTimer(min(time.Duration(try)*100*time.Millisecond, p.ConnectTimeout/4) + rand.N(100*time.Millisecond))
		select {
		case <-ctx.Done():
			pause.Stop()
			return nil, context.Cause(ctx)
		case <-pause.C:
		}
	}
}

// connectOnce connects once, after waiting for a slot if the server is throttled.
func (p *hop) connectOnce(ctx context.Context, via *ssh.Client, opt SSHOptions) (*ssh.Client, error) {
	if stored, isThrottled := throttled.Load(p.address()); isThrottled {
		slots := stored.(chan struct{})
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	conn, err := p.dialInTime(ctx, via)
	if err != nil {
		return nil, err
	}
	watched := &greetingConn{Conn: conn}
	c, err := p.handshake(ctx, watched, opt)
	if isHangUp(err) && watched.wasTurnedAway() {
		return nil, errDropped
	}
	return c, err
}

// dialInTime opens the connection within the hop's time limit. While a host is slow to accept it, another host
// may take its place among those that are worked on at a time.
func (p *hop) dialInTime(ctx context.Context, via *ssh.Client) (net.Conn, error) {
	dialCtx, cancel := context.WithTimeoutCause(ctx, p.ConnectTimeout,
		display.WithFix(display.Errorf("no connection to %s within %v", p.address(), p.ConnectTimeout),
			display.Message("check the address, the port and firewalls")))
	defer cancel()
	leave, enter := engine.Places(ctx)
	silence := time.AfterFunc(quickAnswer, leave)
	conn, err := p.dial(dialCtx, via)
	if !silence.Stop() {
		enter()
	}
	// The socket has the same deadline as the context, and may notice it a moment earlier.
	deadline, _ := dialCtx.Deadline()
	isOver := dialCtx.Err() != nil || !time.Now().Before(deadline)
	if err != nil && isOver {
		<-dialCtx.Done()
		return nil, context.Cause(dialCtx)
	}
	return conn, err
}

// isHangUp reports whether an error says that the other side has closed the connection.
func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// greetingConn records the first bytes that a server sends.
type greetingConn struct {
	net.Conn
	mu       sync.Mutex
	received []byte
	hasEnded atomic.Bool // The other side has closed the connection.
}

func (c *greetingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.hasEnded.Store(isHangUp(err))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received = append(c.received, b[:min(n, 32-len(c.received))]...)
	return n, err
}

// wasTurnedAway reports whether the server sent nothing, or one of sshd's refusals in place of a greeting.
func (c *greetingConn) wasTurnedAway() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.received) == 0 ||
		bytes.HasPrefix(c.received, []byte("Exceeded MaxStartups")) ||
		bytes.HasPrefix(c.received, []byte("Not allowed at this time")) // OpenSSH says this since 9.8.
}
