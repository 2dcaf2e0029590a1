package engine

import (
	"context"
	"errors"
)

// A run does not connect to a host a second time. Once the connection or the lock is lost, as after a reboot, it neither
// tries again, nor waits, nor rolls back there. It leaves the host as a crash would, so that a resumed run goes on from
// that point. Package resume makes sure that this does not repeat the step that has cut the connection.

// lostContactError is an error that is due to a lost connection or lock, and says nothing about its step.
type lostContactError struct{ error }

func (e lostContactError) Unwrap() error { return e.error }

func isLostContact(err error) bool { return errors.As(err, new(lostContactError)) }

// checkContact returns an error if the run can no longer work on a machine, or was cancelled.
func (x *execution) checkContact(ctx context.Context, h *hostState) error {
	if err := x.checkOwnLock(ctx, h); err != nil {
		return err
	}
	_, err := h.conn.Now(ctx) // The lock may not have noticed the loss yet. Any request shows it.
	if err == nil || ctx.Err() != nil || errors.As(err, new(*ExitError)) {
		return ctx.Err()
	}
	return lostContactError{err}
}

// checkOwnLock returns an error if the run has locked a host, and no longer holds that lock.
func (x *execution) checkOwnLock(ctx context.Context, h *hostState) error {
	if h.lock == nil {
		return nil
	}
	return x.stillLocked(ctx, h, h.lock.Check)
}

// markLostContact returns the error of a try as a lostContactError, if the step's machine no longer answers. A program
// that was seen to exit has failed by itself.
func (s *stepRun) markLostContact(ctx context.Context, err error) error {
	if err == nil || errors.As(err, new(*ExitError)) || !isLostContact(s.checkContact(ctx, s.machine())) {
		return err
	}
	return lostContactError{err}
}
