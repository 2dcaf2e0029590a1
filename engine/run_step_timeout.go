package engine

import (
	"reflect"
	"strconv"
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
