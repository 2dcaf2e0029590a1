package connect

import (
	"context"
	"errors"
	"maps"
	"sync"

	"certbook/engine/host"
	"certbook/schema/display"
)

// passwordTrials makes sure that a password is sent to a single host until one has accepted it.
// Otherwise a wrong password on all masters at once could lock a central account.
type passwordTrials struct {
	mu         sync.Mutex
	byPassword map[string]*trial
}

type trial struct {
	host     string
	finished chan struct{} // closed at its end
	accepted bool
	rejected bool
}

// begin waits until a password may be sent to a host. The key consists of the password and what
// it is for.
func (t *passwordTrials) begin(ctx context.Context, key, name string) error {
	for {
		t.mu.Lock()
		one := t.byPassword[key]
		if one == nil {
			if t.byPassword == nil {
				t.byPassword = map[string]*trial{}
			}
			t.byPassword[key] = &trial{host: name, finished: make(chan struct{})}
		}
		t.mu.Unlock()
		if one == nil || one.host == name {
			return nil
		}
		select {
		case <-one.finished:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		switch {
		case one.accepted:
			return nil
		case one.rejected:
			return display.Errorf("%s rejected the password; it was not tried on this host, so as not to lock the account", one.host)
		}
	}
}

// end is called with the result of connecting to a host. That decides whether the passwords that
// this host was the first to try are right, unless err has another cause.
func (t *passwordTrials) end(name string, err error) {
	t.decide(name, err == nil, errors.Is(err, host.ErrAuth) || errors.Is(err, host.ErrSudo))
}

// forgetAccepted puts the passwords that have worked on trial again.
func (t *passwordTrials) forgetAccepted() {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.byPassword, func(_ string, one *trial) bool { return one.accepted })
}

// decide ends the trials of a host. If it has neither accepted nor rejected a password, another host may try that.
func (t *passwordTrials) decide(name string, isAccepted, isRejected bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, one := range t.byPassword {
		if one.host != name || one.accepted || one.rejected {
			continue
		}
		one.accepted, one.rejected = isAccepted, isRejected
		if !one.accepted && !one.rejected {
			delete(t.byPassword, key)
		}
		close(one.finished)
	}
}
