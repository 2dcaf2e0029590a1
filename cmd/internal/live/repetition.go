package live

import (
	"io"
	"slices"
	"sync"
	"time"

	"certbook/engine"
	"certbook/schema/display"
)

// This file keeps the lines of a run from saying what its plan has said, or what its end will say.

// warning is a warning about a host.
type warning struct{ host, text string }

// Warned records which warnings a plan has shown. A run does not repeat them.
func (o *Output) Warned(plan *engine.Report) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for host, steps := range plan.Steps {
		for _, s := range steps {
			for _, text := range s.Warnings {
				o.warned[warning{host, text}] = true
				o.warned[summaryOf(host, text)] = true
			}
		}
	}
}

// summaryOf returns a warning as it is shown without --verbose. A summary, such as that the API is down, is only news
// on the first host.
func summaryOf(host, text string) warning {
	if summary := display.Summarize(text); summary != text {
		return warning{text: summary}
	}
	return warning{host, text}
}

// newWarnings returns the warnings of an event that were not shown before.
func (o *Output) newWarnings(e engine.Event, isVerbose bool) (list []string) {
	for _, text := range e.Warnings {
		shown := warning{e.Host, text}
		if !isVerbose {
			shown = summaryOf(e.Host, text)
		}
		if !o.warned[shown] {
			list = append(list, shown.text)
		}
		o.warned[shown] = true
	}
	return list
}

// WithoutRepeats returns a writer that passes each text on only once. It may be used concurrently if w may.
func WithoutRepeats(w io.Writer) io.Writer { return &onceWriter{w: w} }

type onceWriter struct {
	w       io.Writer
	written sync.Map
}

func (o *onceWriter) Write(p []byte) (int, error) {
	if _, isRepeated := o.written.LoadOrStore(string(p), true); isRepeated {
		return len(p), nil
	}
	return o.w.Write(p)
}

// heldErrors keeps the errors of failed steps out of the lines, because the command ends with them.
type heldErrors struct {
	failures      []engine.Event // Each has another error.
	isInterrupted bool
}

// longestHold is how long an error waits for the end of its run. A person wants to know the cause during a long
// rollback, and the run may be killed before its end.
const longestHold = 30 * time.Second

// pass returns the events to show in place of one. The errors are shown after all if the end is far away, as when the
// run goes on with other hosts, or if the end will only say that the run was interrupted.
func (h *heldErrors) pass(e engine.Event) []engine.Event {
	h.isInterrupted = h.isInterrupted || e.Kind == engine.Interrupted
	goesOn := e.Kind == engine.PlayStarted && len(e.Hosts) > 0
	isOverdue := len(h.failures) > 0 && e.Time.Sub(h.failures[0].Time) > longestHold
	if goesOn || isOverdue || h.isInterrupted {
		released := h.failures
		h.failures = nil
		return append(released, e)
	}
	if e.Kind != engine.StepFailed || e.Tolerated {
		return []engine.Event{e}
	}
	hasSameError := func(held engine.Event) bool { return held.Error == e.Error }
	if !slices.ContainsFunc(h.failures, hasSameError) {
		held := e
		held.Warnings, held.Printed = nil, ""
		h.failures = append(h.failures, held)
	}
	e.Error = ""
	return []engine.Event{e}
}
