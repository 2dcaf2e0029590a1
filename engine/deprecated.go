package engine

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"reflect"
	"slices"
	"time"

	"certbook/engine/language"
	"certbook/internal/contract"
	"certbook/schema"
	"certbook/schema/advice"
)

// LeftError is [AbandonedError].
//
// Deprecated: use that.
type LeftError = AbandonedError

// Scrub is [schema.Scrub].
//
// Deprecated: use that.
func Scrub(key, text string) (clean string, found int) { return schema.Scrub(key, text) }

// Ago returns a duration in its largest unit.
//
// Deprecated: use [certbook/schema/display.Duration].
func Ago(d time.Duration) string {
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%ds", d/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return fmt.Sprintf("%dd", d/(24*time.Hour))
}

// Without returns the plan without these hosts in these plays.
//
// Deprecated: use [Plan.Remaining].
func (p *Plan) Without(done map[string][]string) *Plan { return p.Remaining(Past{Done: done}) }

// Waiter is an action whose Apply only waits.
//
// Deprecated: set [Spec.Effect] to [Waits].
type Waiter interface {
	Applier
	Waits()
}

// Preparer is an action whose Apply makes something that only another step puts to use.
//
// Deprecated: set [Spec.Effect] to [Prepares].
type Preparer interface {
	Applier
	Prepares()
}

// Keeper is a [RunLocker] whose Acquire is called Take.
//
// Deprecated: use that.
type Keeper interface {
	Action
	Take(ctx context.Context, h Host) (res Result, renew time.Duration, err error)
	Renew(ctx context.Context, h Host) error
	Release(ctx context.Context, h Host) error
}

// keeperLocker makes a RunLocker of a Keeper.
type keeperLocker struct{ Keeper }

func (k keeperLocker) Acquire(ctx context.Context, h Host) (Result, time.Duration, error) {
	return k.Take(ctx, h)
}

func (k keeperLocker) Arguments() any { return argumentsOf(k.Keeper) }

func (k keeperLocker) Validate() error {
	if v, ok := k.Keeper.(Validator); ok {
		return v.Validate()
	}
	return nil
}

// withDeprecated returns a Spec that says what the deprecated interfaces of its action do.
func (s Spec) withDeprecated() Spec {
	create := s.New
	switch create(Workspace{}).(type) {
	case RunLocker:
	case Keeper:
		s.New = func(w Workspace) Action { return keeperLocker{create(w).(Keeper)} }
	case Waiter:
		s.Effect = cmp.Or(s.Effect, Waits)
	case Preparer:
		s.Effect = cmp.Or(s.Effect, Prepares)
	}
	return s
}

// gather returns the value of facts in the expressions of a host.
func (x *execution) gather(ctx context.Context, p Probe) (any, error) {
	facts := x.plan.facts
	if x.Gather != nil {
		found, err := x.Gather(ctx, readOnly{p, contract.Outside[Probe, Action, Change]{}})
		if err != nil {
			return nil, fmt.Errorf("facts: %w", err)
		}
		if found != nil {
			facts = found
		}
	}
	return language.ValueOf(reflect.ValueOf(facts)), nil
}

// At returns the workspace with other directories, where these are not "". It is for the deprecated
// fields of actions, by which a program that creates one without its Spec says where it works.
func (w Workspace) At(replaced, scratch, parked string) Workspace {
	if w.Run == "" && replaced != "" {
		w.Run = path.Base(path.Dir(replaced))
	}
	w.replaced, w.scratch, w.parked = replaced, scratch, parked
	return w
}

// CompleteAdvice gives the commands in the findings of all hosts the flags of a scope.
//
// Deprecated: Package launch does that when it diagnoses a report.
func (r *Report) CompleteAdvice(scope advice.Scope) {
	for _, h := range r.Hosts {
		h.Findings = slices.Clone(h.Findings) // The events of the run share them.
		for i, f := range h.Findings {
			h.Findings[i] = f.With(scope.Complete(f.Advised()))
		}
	}
}
