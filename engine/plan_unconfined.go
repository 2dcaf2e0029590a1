package engine

import (
	"context"
	"slices"

	"certbook/schema"
	"certbook/schema/display"
)

// confiner is a Machine that may be only a directory of this machine.
type confiner interface {
	// Unconfined returns why commands of users act on this machine, or "" if they act on the host.
	Unconfined(ctx context.Context) string
}

// unconfinedWarnings returns a warning for a step of a plan that would start a command of a document on this
// machine, although its host is only a directory here.
func (s *stepRun) unconfinedWarnings(st Status) []string {
	if !s.plan.Run.Plan || (st != StatusPlanned && st != StatusPending) {
		return nil
	}
	hasCommand := slices.ContainsFunc(schema.Fields(s.step.spec.Arguments()), func(f schema.Field) bool {
		return f.Command && s.step.args[f.Name].Node != nil
	})
	host, ok := s.machine().conn.(confiner)
	if !hasCommand || !ok {
		return nil
	}
	reason := host.Unconfined(context.Background())
	if reason == "" {
		return nil
	}
	return []string{display.Message("the command of step %s acts on this machine, not on the simulated host: %s", s.step.ID, reason)}
}
