package engine

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"certbook/schema"
)

// longestTimeout keeps a sum of waits from overflowing.
const longestTimeout = 100 * 365 * 24 * time.Hour

// timeout returns how long one try of the step may take with an action, or 0 for no limit. A timeout that the user has
// written always holds. Any other must not cut short a time that the user has written elsewhere.
func (s *stepRun) timeout(action Action) time.Duration {
	isUsersOwn := !isShipped(s.step.written.TimeoutPos)
	if isUsersOwn || s.step.Timeout == 0 {
		return s.step.Timeout
	}
	if undo, ok := action.(*undoAction); ok {
		action = undo.original
	}
	forWork := max(s.step.Timeout, s.plan.Hosts[s.machine().name].commandTimeout)
	return forWork + longestWait(action, s.step.written.With)
}

// longestWait returns how long an action may wait because of its written arguments; see the tag waits of [Action].
func longestWait(action Action, written schema.Arguments) time.Duration {
	if action == nil || len(written) == 0 {
		return 0
	}
	sum := 0.0
	for field, value := range reflect.Indirect(reflect.ValueOf(argumentsOf(action))).Fields() {
		if _, isWritten := written[field.Tag.Get("yaml")]; isWritten && field.Tag.Get("waits") != "" {
			times, _ := strconv.Atoi(field.Tag.Get("waits"))
			sum += float64(times) * float64(value.Int())
		}
	}
	return time.Duration(min(sum, float64(longestTimeout)))
}

// withTimeout returns the context for one try of the step.
func (s *stepRun) withTimeout(ctx context.Context, action Action) (context.Context, context.CancelFunc) {
	if timeout := s.timeout(action); timeout > 0 {
		return context.WithTimeout(ctx, timeout)
	}
	return ctx, func() {}
}

// explainTimeout adds to the error of a try that its context has reached the timeout, if it has.
func (s *stepRun) explainTimeout(ctx context.Context, action Action, err error) error {
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return &timeoutError{s.timeout(action), err}
	}
	return err
}

// timeoutError is the error of a step that has reached its timeout.
type timeoutError struct {
	after time.Duration
	err   error
}

func (e *timeoutError) Error() string {
	text := fmt.Sprintf("timed out after %s: %v", e.after, e.err)
	jargon := ": " + context.DeadlineExceeded.Error()
	return strings.TrimSuffix(strings.Replace(text, jargon+";", ";", 1), jargon)
}

func (e *timeoutError) Unwrap() error { return e.err }
