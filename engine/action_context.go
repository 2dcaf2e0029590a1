package engine

import (
	"context"
	"sync"
	"time"

	"certbook/engine/internal/recall"
)

// This file has the functions that an action calls with the context that it gets from the engine.

// Warn gives the step warnings from code that has no [Result], as in Apply or Revert. ctx comes from the engine; with any
// other, Warn does nothing.
func Warn(ctx context.Context, warnings ...string) {
	if add, ok := ctx.Value(warnKey{}).(func([]string)); ok {
		add(warnings)
	}
}

type warnKey struct{}

// collectWarnings returns a context for an action with which Warn adds to the warnings of the step.
func (s *stepRun) collectWarnings(ctx context.Context) context.Context {
	var mu sync.Mutex
	return context.WithValue(ctx, warnKey{}, func(warnings []string) {
		mu.Lock()
		defer mu.Unlock()
		s.warnings = withNew(s.warnings, warnings)
	})
}

// waitingInterval is the shortest time between two events about what a step waits for.
const waitingInterval = 2 * time.Second

type waitingKey struct{}

// Waiting says what an action is waiting for, in a few words, so that a user can see it. ctx
// comes from the engine; its deadline is the end of the wait. An action may call it each time
// that it looks: the same words are reported once.
func Waiting(ctx context.Context, what string) {
	if report, ok := ctx.Value(waitingKey{}).(func(string, time.Time)); ok {
		until, _ := ctx.Deadline()
		report(what, until)
	}
}

// watchWaits returns a context for an action with which Waiting creates events. That context ends if the action waits
// on a machine that is lost.
func (s *stepRun) watchWaits(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, end := context.WithCancelCause(ctx)
	var mu sync.Mutex
	last, reportedAt, checkedAt := "", time.Time{}, s.started
	return context.WithValue(ctx, waitingKey{}, func(what string, until time.Time) {
		mu.Lock()
		defer mu.Unlock()
		now := s.Now()
		if now.Sub(checkedAt) >= waitingInterval {
			checkedAt = now
			if err := s.checkContact(ctx, s.machine()); err != nil {
				end(err)
			}
		}
		if what == "" || what == last || now.Sub(reportedAt) < waitingInterval {
			return
		}
		last, reportedAt = what, now
		s.event(Event{Kind: StepWaiting, Message: what, Until: until.UTC(), Attempt: s.attempt})
	}), end
}

type memoryKey struct{}

// Recall returns the result of find, or what it has returned before for the same host and key.
// The latter happens in a plan until a step would change something, and with [Recalling]. The result
// is shared and must not be changed. ctx comes from the engine.
func Recall[T any](ctx context.Context, key string, find func() (T, error)) (T, error) {
	m, _ := ctx.Value(memoryKey{}).(*recall.Memory)
	return recall.Answer(m, key, find)
}

// Recalls reports whether Recall remembers, and requests of a later step cost nothing if they
// were made before.
func Recalls(ctx context.Context) bool { return ctx.Value(memoryKey{}) != nil }

// Recalling returns a context in which Recall remembers, also in a run. It is for one Check that takes a single look at
// a host: that must not wait for a change, and must not keep the context.
func Recalling(ctx context.Context) context.Context {
	if Recalls(ctx) {
		return ctx
	}
	return context.WithValue(ctx, memoryKey{}, &recall.Memory{})
}

// Several steps of a run need to know the same thing about the same files, such as which certificates are damaged. The
// first one finds it out, and the others read its result, so that they cannot disagree.
//
// Recall does that for the answers of a host, and only in a plan, where nothing changes. Remember also works in a real
// run, because each step still reads the files itself, and only shares what follows from them.

type rememberedKey struct{}

// Remember returns the result of find, or what it has returned for the same evidence since the last Apply, revert or
// retry on any host. evidence must identify the host and the content of all files that find looks at, because somebody
// else may change those at any time. An error is not remembered. The result is shared and must not be changed.
// Outside a Check, Remember is the same as [Recall].
func Remember[T any](ctx context.Context, evidence string, find func() (T, error)) (T, error) {
	if remembered, isInCheck := ctx.Value(rememberedKey{}).(*recall.Memory); isInCheck {
		return recall.Answer(remembered, evidence, find)
	}
	return Recall(ctx, evidence, find)
}

// remembering returns a context for Check in which Remember has what the earlier steps of the host have found out.
func (s *stepRun) remembering(ctx context.Context) context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.remembered[s.h.name] == nil {
		s.remembered[s.h.name] = &recall.Memory{}
	}
	return context.WithValue(ctx, rememberedKey{}, s.remembered[s.h.name])
}

// forgetAllHosts drops what steps have remembered. A change on one host may matter to all, as when it starts the API
// server that they ask.
func (x *execution) forgetAllHosts() {
	x.mu.Lock()
	defer x.mu.Unlock()
	clear(x.remembered)
}

// forgetHost releases what is known about a host on which the run has nothing left to do.
func (x *execution) forgetHost(h *hostState) {
	x.mu.Lock()
	defer x.mu.Unlock()
	h.memory = nil
	delete(x.remembered, h.name)
}
