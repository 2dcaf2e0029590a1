package restart

import (
	"context"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// systemd restarts the services that require a unit together with it, as it may keepalived with haproxy. If that
// restart fails, they stay stopped, even after the unit has come back.

// runningDependents returns those services. If they cannot be found, there are none.
func (a *RestartService) runningDependents(ctx context.Context, p engine.Probe) []string {
	out, _ := p.Query(ctx, engine.Script("list the services that require "+a.Name, dependentsScript, a.Name))
	return strings.Fields(string(out.Stdout))
}

// startDependents starts the services that were running before the step's first restart, and no longer are.
func (a *RestartService) startDependents(ctx context.Context, h engine.Host) error {
	if len(a.dependents) == 0 {
		return nil
	}
	running := a.runningDependents(ctx, h)
	for _, name := range a.dependents {
		if slices.Contains(running, name) {
			continue
		}
		// See resetFailures.
		_, _ = h.Exec(ctx, engine.Command{Argv: []string{"systemctl", "reset-failed", "--", name}})
		if _, err := h.Exec(ctx, engine.Command{Argv: []string{"systemctl", "start", "--", name}}); err != nil {
			return display.Errorf("%s has stopped together with %s, and does not start again: %w", name, a.Name, err)
		}
	}
	return nil
}
