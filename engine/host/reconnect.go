package host

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"

	"golang.org/x/crypto/ssh"

	"certbook/engine"
	"certbook/schema/display"
)

// link is the transport for a machine behind SSH. It passes each request to the present connection, which
// [Host.Reconnect] replaces. It repeats no request, because only the engine knows whether that is safe.
type link struct {
	hops    []*hop
	opt     SSHOptions
	present atomic.Pointer[remote]

	// These connections to jump hosts outlast the one to the machine, because each login may cost a code or a touch.
	jumps []*ssh.Client
}

func (l *link) run(ctx context.Context, p process) (int, error) { return l.present.Load().run(ctx, p) }

func (l *link) dial(ctx context.Context, address string) (net.Conn, error) {
	return l.present.Load().dial(ctx, address)
}

func (l *link) close() error {
	defer closeAll(l.jumps)
	return l.present.Load().close()
}

// use makes a new connection the present one.
func (l *link) use(r *remote, pool *shells) {
	r.freeSession = pool.stopIdle
	l.present.Store(r)
	go r.hangUpIfSilent(l.opt.Cancelled)
}

// Lost returns why the SSH connection has ended, or nil. It does not ask the machine.
func (h *Host) Lost() error {
	if l, isRemote := h.transport.(*link); isRemote {
		return l.present.Load().lostErr(nil)
	}
	return nil
}

// Stalls returns how often the present SSH connection has been silent for some seconds.
func (h *Host) Stalls() int {
	if l, isRemote := h.transport.(*link); isRemote {
		return int(l.present.Load().stalls.Load())
	}
	return 0
}

// Reconnect closes the SSH connection, and makes one attempt to open another to the same machine. Its lock is not
// taken again. After an error, mayRetry says whether a later attempt makes sense.
func (h *Host) Reconnect(ctx context.Context) (mayRetry bool, err error) {
	l, isRemote := h.transport.(*link)
	if !isRemote {
		return false, errors.ErrUnsupported
	}
	_ = h.endSessions(l.present.Load().closeExceptJumpHosts) // It has no error.

	ctx, stop := l.limitAfterCancel(ctx)
	defer stop()
	endLogin := func(_, _ bool) {}
	if l.opt.BeginLogin != nil {
		endLogin = l.opt.BeginLogin(h.name)
	}
	r, err := l.logInAgain(ctx)
	// A machine that is starting may reject a key for a while. To repeat a password could lock the account.
	isRejected := errors.As(err, new(rejectedAnswerError))
	endLogin(err == nil, isRejected)
	if isRejected || errors.As(err, new(*hostKeyError)) {
		return false, err
	}
	if fixable, ok := errors.AsType[*display.FixableError](err); ok && FailedStage(err) == StageConnect {
		err = fixable.Unwrap() // The address was right, and an edited inventory would prevent the resume.
	}
	if err != nil {
		return true, err
	}

	if err := h.checkSameMachine(ctx, r); err != nil {
		_ = r.closeExceptJumpHosts()
		isFinal := errors.Is(err, ErrSudo) || errors.As(err, new(otherMachineError))
		return !isFinal, err
	}
	l.use(r, &h.shells)
	h.shells.reset()
	return true, nil
}

// logInAgain opens a connection to the machine, through the jump hosts that still answer.
func (l *link) logInAgain(ctx context.Context) (*remote, error) {
	clients, err := connectAll(l.hops, keepAnswering(l.jumps), func(hop *hop, via *ssh.Client) (*ssh.Client, error) {
		if hop.jump {
			return hop.reconnectToJumpHost(ctx, via, l.opt)
		}
		return hop.connectOnce(ctx, via, l.opt) // The engine pauses between the attempts.
	})
	if err != nil {
		l.jumps = clients
		return nil, err
	}
	l.jumps = clients[:len(clients)-1]
	return newRemote(clients, l.opt.KeepAlive), nil
}

// checkSameMachine returns an error if a new connection may lead to another machine than the first one did. Clones may
// share a host key, and an address may move between them. Nothing is changed before this is known.
func (h *Host) checkSameMachine(ctx context.Context, r *remote) error {
	unproven := &Host{name: h.name, user: h.user, sudo: h.sudo, timeout: h.timeout, transport: r}
	hello, err := unproven.greet(ctx, "")
	if err != nil {
		return err
	}
	// The run's own lock is the best evidence, because a step or a reboot may change the host name.
	if own := h.lastLock.Load(); own != nil {
		out, err := unproven.script(ctx, readLockScript, input{}, "", engine.LockDir)
		if err != nil {
			return err
		}
		if lock, _ := parseLock(strings.TrimSpace(string(out))); lock.Run == own.run {
			return lock.checkHost(h.name)
		}
	}
	hostname := display.Line(hello.identity.hostname)
	switch {
	case hello.identity.machineID != h.identity.machineID:
		return otherMachine(h.name, hostname)
	case hello.identity.hostname != h.identity.hostname: // Clones often share the machine ID too.
		return otherMachineError{display.Errorf("%s now has the host name %s, so it was either renamed, or its address leads to a clone; "+
			"make sure that it is the same machine before you go on", h.name, hostname)}
	}
	return nil
}

// otherMachineError says that the address of a host has moved, or may have.
type otherMachineError struct{ error }

func otherMachine(name, other string) error {
	return otherMachineError{display.Errorf("the address of %s now leads to another machine, %s; make it lead to %[1]s again before you go on", name, other)}
}
