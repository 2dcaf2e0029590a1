// Package optional has copies of the unexported interfaces in engine/action.go, which describes their methods. Actions
// use them to assert what they implement. A test in lab/rules keeps the copies the same.
package optional

import (
	"context"

	"certbook/engine"
)

// Rehearser lets a plan fail where Apply would.
type Rehearser interface {
	Rehearse(ctx context.Context, p engine.Probe) error
}

// EarlyRefuser lets a plan fail even if the condition of the step is not known yet.
type EarlyRefuser interface {
	Refusal(ctx context.Context, p engine.Probe) error
}

// OptionalWriter may succeed although it cannot write a file.
type OptionalWriter interface {
	IsOptional() bool
}

// Predictor says what later steps will do.
type Predictor interface {
	SeeLaterSteps(func(ctx context.Context, like engine.Action, outputs any) (actions []engine.Action, complete bool))
}

// LeftoverIgnorer must be told that an earlier Apply has failed.
type LeftoverIgnorer interface {
	IgnoreLeftovers()
}

// NoteTaker keeps notes on the host for later runs.
type NoteTaker interface {
	TakeNotes(ctx context.Context, h engine.Host)
}

// Printer has a text for people.
type Printer interface {
	Printed() string
}

// StartChecker can tell whether a process would start again.
type StartChecker interface {
	MayNotStart(ctx context.Context, p engine.Probe) bool
	CheckStart(
		ctx context.Context, p engine.Probe, changes []engine.Change,
	) (prepare func(context.Context, engine.Host) error, err error)
}

// StateKeeper needs the state from before the run for its rollback.
type StateKeeper interface {
	ReadState(ctx context.Context, p engine.Probe) map[string]string
	RecallState(details map[string]string)
}

// UndoDescriber says what its Revert does.
type UndoDescriber interface {
	UndoLine() string
}

// Pruner is an action that removes old versions of files on the controller, which the engine cannot reach.
type Pruner interface {
	Pruned() []string
}

// UseVerifier is an action that fails while a process uses an old file.
type UseVerifier interface {
	WithoutRestarts() func(context.Context, engine.Probe) error
}
