package engine

import (
	"context"
	"sync"
	"time"
)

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

// reportWaiting returns a context for an action with which Waiting creates events.
func (s *stepRun) reportWaiting(ctx context.Context) context.Context {
	var mu sync.Mutex
	last, at := "", time.Time{}
	return context.WithValue(ctx, waitingKey{}, func(what string, until time.Time) {
		mu.Lock()
		defer mu.Unlock()
		now := s.Now()
		if what == "" || what == last || now.Sub(at) < waitingInterval {
			return
		}
		last, at = what, now
		s.event(Event{Kind: StepWaiting, Message: what, Until: until.UTC(), Attempt: s.attempt})
	})
}
