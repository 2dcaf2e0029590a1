package engine

import (
	"context"
	"sync"
)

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
