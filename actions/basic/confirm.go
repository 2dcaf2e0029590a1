package basic

import (
	"context"
	"fmt"

	"certbook/engine"
	"certbook/schema/display"
)

// Confirm asks the user for confirmation.
type Confirm struct {
	Message string `yaml:"message" required:"true" doc:"the question"`

	ask      func(ctx context.Context, question string) (bool, error)
	answered bool
}

// ConfirmSpec describes the action confirm.
func ConfirmSpec(ask func(ctx context.Context, question string) (bool, error)) engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &Confirm{ask: ask} },
		Effect:  engine.Waits,
		Verb:    "ask for",
		Object:  "confirmation",
		Scope:   engine.ScopeAnyHost,
		Summary: "ask for confirmation before continuing",
		Doc:     `Asks on the terminal, and fails unless the answer is yes. With --yes it does not ask; without a terminal and without --yes it fails.`,
		Example: `- id: go_on
  action: confirm
  with: {message: "m1 is renewed and healthy. Continue with the others?"}`,
	}
}

var _ engine.Applier = (*Confirm)(nil)

// Check implements engine.Action.
func (a *Confirm) Check(context.Context, engine.Probe) (engine.Result, error) {
	if a.answered {
		return engine.Result{}, nil
	}
	return engine.Result{Changes: []engine.Change{{Subject: "confirmation", To: fmt.Sprintf("asked: %s", a.Message), Why: display.Verbatim(a.Message)}}}, nil
}

// Apply implements engine.Applier.
func (a *Confirm) Apply(ctx context.Context, _ engine.Host) error {
	yes, err := a.ask(ctx, a.Message)
	if err != nil {
		return err
	}
	if !yes {
		return fmt.Errorf("answered no to %q", a.Message)
	}
	a.answered = true
	return nil
}
