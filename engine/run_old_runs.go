package engine

import (
	"context"
	"path"
	"slices"

	"certbook/schema/display"
)

// This file is the only place where a run removes what earlier runs have left on a host, unless a step is there for
// that purpose. So plans and summaries name every such removal.

// removeOldRuns removes the directories that [Spec.OldRuns] returns. In a plan it only finds them. A failure is a
// warning, because the work of the step does not depend on this.
func (s *stepRun) removeOldRuns(ctx context.Context) (removed, warnings []string) {
	dirs, err := s.findOldRuns(ctx)
	if len(dirs) > 0 && err == nil && !s.plan.Run.Plan {
		host := s.recorder()
		argv := []string{"rm", "-rf", "--"}
		for _, dir := range dirs {
			argv = append(argv, host.Path(dir))
		}
		_, err = host.Exec(ctx, Command{Argv: argv})
	}
	if err != nil {
		return nil, []string{display.Message("cannot remove the files of old runs, which contain private keys: %v", err)}
	}
	return dirs, nil
}

// findOldRuns leaves out what a rollback of this operation would need, and what an earlier step has named.
func (s *stepRun) findOldRuns(ctx context.Context) ([]string, error) {
	isRollback := s.plan.toUndo != nil // It restores files from the directories of earlier runs.
	if s.step.spec.OldRuns == nil || isRollback {
		return nil, nil
	}
	action := s.action
	if action == nil { // The step is pending in a plan.
		action, _ = s.newAction()
	}
	if action == nil { // Only the run knows its arguments.
		action = s.step.spec.New(Workspace{})
	}
	run := s.plan.Run
	parent, dirs, err := s.step.spec.OldRuns(ctx, readOnly{s.recorder()}, action, run.ID, s.play.vars[s.h.name].Vars)
	s.savesIn = parent
	return slices.DeleteFunc(dirs, func(dir string) bool {
		isOfThisOperation := run.operation() <= path.Base(dir) && path.Base(dir) <= run.ID // The IDs of runs sort by time.
		isNamed := slices.ContainsFunc(s.h.reports, func(r *StepReport) bool { return slices.Contains(r.Removed, dir) })
		return isOfThisOperation || isNamed
	}), err
}

// endInPlan ends a step that a run would or might apply.
func (s *stepRun) endInPlan(ctx context.Context, status Status, e Event, res Result) {
	var warnings []string
	e.Removed, warnings = s.removeOldRuns(ctx)
	res.Warnings = slices.Concat(res.Warnings, warnings)
	s.end(status, e, res)
}
