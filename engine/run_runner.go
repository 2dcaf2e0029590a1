package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// checked returns an error if the runner lacks a function that the plan is sure to need. Otherwise
// it returns one that has all: without Sleep no step is tried again, and without Rand there is no
// jitter.
func (r *Runner) checked(plan *Plan) (*Runner, error) {
	renewsLock := !plan.Run.Plan && slices.ContainsFunc(plan.Plays, func(p PlannedPlay) bool {
		return slices.ContainsFunc(slices.Concat(p.Steps, p.Finally), func(s PlannedStep) bool {
			_, locks := s.spec.New(Workspace{}).(RunLocker)
			return locks && s.Off == ""
		})
	})
	var missing []string
	for name, lacks := range map[string]bool{"Dial": r.Dial == nil && len(plan.Plays) > 0, "Emit": r.Emit == nil, "Now": r.Now == nil, "Sleep": r.Sleep == nil && renewsLock} {
		if lacks {
			missing = append(missing, "Runner."+name)
		}
	}
	if slices.Sort(missing); missing != nil {
		return nil, fmt.Errorf("this plan needs %s", strings.Join(missing, ", "))
	}
	full := *r
	if r.Sleep == nil {
		full.Sleep = func(context.Context, time.Duration) error { return errors.New("cannot wait without Runner.Sleep") }
	}
	if r.Rand == nil {
		full.Rand = func() float64 { return 0 }
	}
	return &full, nil
}
