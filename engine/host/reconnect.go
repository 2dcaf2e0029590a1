package host

import (
	"context"
	"errors"
	"net"
	"sync/atomic"

	"golang.org/x/crypto/ssh"

	"certbook/schema/display"
)

// link is the transport for a machine behind SSH. It passes each request to the present connection, which
// [Host.Reconnect] replaces. It repeats no request, because only the engine knows whether that is safe.
type link struct {
	hops    []*hop
	opt     SSHOptions
	present atomic.Pointer[remote]
}

func (l *link) run(ctx context.Context, p process) (int, error) { return l.present.Load().run(ctx, p) }

func (l *link) dial(ctx context.Context, address string) (net.Conn, error) {
	return l.present.Load().dial(ctx, address)
}

func (l *link) close() error { return l.present.Load().close() }

// use makes a new connection the present one.
func (l *link) use(clients []*ssh.Client, pool *shells) {
	r := newRemote(clients, l.opt.KeepAlive)
	r.freeSession = pool.stopIdle
	l.present.Store(r)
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

// Reconnect closes the SSH connection, and makes one attempt to open another. The machine must have the same host key
// as before. Its lock is not taken again. After an error, mayRetry says whether a later attempt makes sense.
func (h *Host) Reconnect(ctx context.Context) (mayRetry bool, err error) {
	l, isRemote := h.transport.(*link)
	if !isRemote {
		return false, errors.ErrUnsupported
	}
	h.Close()

	opt := l.opt
	opt.Warn = nil // The first connection has given these warnings.
	var hasAnswered atomic.Bool
	if opt.Answer != nil {
		opt.Answer = func(ctx context.Context, q Question) (string, error) {
			answer, err := l.opt.Answer(ctx, q)
			hasAnswered.Store(err == nil)
			return answer, err
		}
	}
	clients, err := connectAll(ctx, l.hops, opt)
	if err != nil {
		// A machine that is starting may reject a key for a while. To repeat a password could lock the account.
		rejectsPassword := hasAnswered.Load() && errors.Is(err, ErrAuth)
		if rejectsPassword || errors.As(err, new(*hostKeyError)) {
			return false, err
		}
		if fixable, ok := errors.AsType[*display.FixableError](err); ok && FailedStage(err) == StageConnect {
			err = fixable.Unwrap() // The address was right, and an edited inventory would prevent the resume.
		}
		return true, err
	}
	l.use(clients, &h.shells)
	h.shells.reset()
	_, err = h.greet(ctx)
	return !errors.Is(err, ErrSudo), err
}
