package engine

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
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

	expires atomic.Pointer[time.Time] // It is nil for a lock that does not expire.

	renewing      sync.Mutex // It allows one renewal at a time, and guards the fields below.
	hosts         []Host     // The lock can be reached through these hosts.
	whyNotRenewed error      // It is nil if the latest renewal has succeeded.
	hasWarned     bool       // The run has warned that the lock has expired.
	isLost        bool       // The lock belongs to somebody else.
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
	started := s.Now()
	res, every, err := locker.Acquire(ctx, &recorder{Host: s.h.host, s: s, locking: true})
	if err != nil || every <= 0 {
		return res, err
	}
	k := &heldRunLock{RunLocker: locker, s: s, hosts: []Host{s.h.host}}
	if lock, expires := locker.(expiringLocker); expires {
		lasts, _ := lock.ExtendedBy() // Acquire has just written the lock.
		k.noteRenewal(started.Add(lasts))
		k.hosts = append(k.hosts, s.otherControlPlaneNodes()...)
	}
	ctx, k.stop = context.WithCancel(context.WithoutCancel(ctx)) // an interrupt must not stop the renewal
	k.tasks.Go(func() {
		for s.Sleep(ctx, every) == nil {
			if isLost := k.renew(ctx); isLost {
				return
			}
		}
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.runLocks = append(s.runLocks, k)
	return res, nil
}

// renew renews the lock. If it now belongs to somebody else, renew halts the run and reports that.
func (k *heldRunLock) renew(ctx context.Context) (isLost bool) {
	k.renewing.Lock()
	defer k.renewing.Unlock()
	if k.isLost {
		return true
	}
	var err error
	if lock, expires := k.RunLocker.(expiringLocker); expires {
		err = k.renewThroughAnyHost(ctx, lock)
	} else {
		err = k.Renew(ctx, k.s.h.host)
	}
	if err != nil && ctx.Err() == nil {
		k.isLost = true
		k.s.loseRunLock(display.Errorf("%s: %w; no further step was started", k.s.step.ID, err))
	}
	return k.isLost
}

// release releases the lock through the first host that can do so.
func (k *heldRunLock) release(ctx context.Context) (firstErr error) {
	for _, host := range k.hosts {
		err := k.Release(ctx, host)
		if err == nil {
			return nil
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return firstErr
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
		k.warnIfExpired(k.whyNotRenewed)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
		if err := k.release(ctx); err != nil {
			k.s.event(Event{Kind: LockLost, Error: err.Error()})
		}
		cancel()
	}
}
