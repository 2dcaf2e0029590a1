package engine

import (
	"context"
	"slices"
	"sync"
	"time"

	"certbook/schema/display"
)

// releaseTimeout is the time limit for releasing a lock.
const releaseTimeout = time.Minute

// heldRunLock is a lock that a step has taken for the whole run.
type heldRunLock struct {
	RunLocker
	s     *stepRun
	stop  context.CancelFunc
	tasks sync.WaitGroup
}

// renewsLock reports whether a run of the plan takes such a lock.
func (p *Plan) renewsLock() bool {
	if p.Run.Plan {
		return false
	}
	for step := range p.allSteps {
		if step.Off == "" && step.takesLock() {
			return true
		}
	}
	return false
}

// acquire takes an action's lock and renews it until the end of the run.
func (s *stepRun) acquire(ctx context.Context, locker RunLocker) (Result, error) {
	res, every, err := locker.Acquire(ctx, &recorder{Host: s.h.host, s: s, locking: true})
	if err != nil || every <= 0 {
		return res, err
	}
	k := &heldRunLock{RunLocker: locker, s: s}
	ctx, k.stop = context.WithCancel(context.WithoutCancel(ctx)) // an interrupt must not stop the renewal
	k.tasks.Go(func() {
		for s.Sleep(ctx, every) == nil {
			if err := k.Renew(ctx, s.h.host); err != nil && ctx.Err() == nil {
				s.loseRunLock(display.Errorf("%s: %w; no further step was started", s.step.ID, err))
				return
			}
		}
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.runLocks = append(s.runLocks, k)
	return res, nil
}

// loseRunLock ends the run because one of its locks now belongs to somebody else.
func (s *stepRun) loseRunLock(err error) {
	s.mu.Lock()
	if s.runLockErr == nil {
		s.runLockErr = err
	}
	s.mu.Unlock()
	s.event(Event{Kind: LockLost, Error: err.Error()})
}

// releaseRunLocks releases the locks of actions, the last one first.
func (x *execution) releaseRunLocks(ctx context.Context) {
	x.mu.Lock()
	locks := x.runLocks
	x.runLocks = nil
	x.mu.Unlock()
	for _, k := range slices.Backward(locks) {
		k.stop()
		k.tasks.Wait()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
		if err := k.Release(ctx, k.s.h.host); err != nil {
			k.s.event(Event{Kind: LockLost, Error: err.Error()})
		}
		cancel()
	}
}
