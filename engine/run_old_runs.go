package engine

import (
	"context"
	"path"
	"slices"
	"strings"

	"certbook/schema/display"
)

// This file is the only place where a run removes what earlier runs have left on a host, unless a step is there for
// that purpose. So plans and summaries name every such removal.

// removeOldRuns removes the directories of old runs after a step has made its changes, and records where the step
// saves files. A failure is a warning, because the work of the step does not depend on this.
func (s *stepRun) removeOldRuns(ctx context.Context) (removed, warnings []string) {
	savesIn, dirs, err := s.findOldRuns(ctx)
	s.savesIn = savesIn
	if savesIn == ReplacedDir && s.plan.Run.operation() != s.plan.Run.ID {
		s.noteOperation(ctx)
	}
	if len(dirs) > 0 && err == nil {
		host := s.recorder()
		argv := []string{"rm", "-rf", "--"}
		for _, dir := range dirs {
			argv = append(argv, host.Path(dir))
		}
		err = s.reconnector.despiteCuts(ctx, func() error {
			_, err := host.Exec(ctx, Command{Argv: argv, Flush: dirs})
			return err
		})
	}
	if err != nil {
		return descriptionOf(s.action).Pruned, []string{oldRunsWarning(err)}
	}
	return append(dirs, descriptionOf(s.action).Pruned...), nil
}

// noteOperation tells later runs which attempt this one resumes, so that they keep the files of both.
func (s *stepRun) noteOperation(ctx context.Context) {
	run := s.plan.Run
	note := Command{Argv: []string{"echo", run.Operation}, Stdout: path.Join(ReplacedDir, run.ID, ".certbook-resumes")}
	_, _ = s.reconnector.patient(s.machine()).Exec(ctx, note) // The directory is missing if the run has saved nothing on this host.
}

// endInPlan ends a step that a run would or might apply. It records where the step would save files, and what
// [stepRun.removeOldRuns] would remove after it.
func (s *stepRun) endInPlan(ctx context.Context, status Status, e Event, res Result) {
	var err error
	s.savesIn, e.Removed, err = s.findOldRuns(ctx)
	if err != nil {
		e.Removed, res.Warnings = nil, append(slices.Clone(res.Warnings), oldRunsWarning(err))
	}
	e.Removed = append(e.Removed, descriptionOf(s.action).Pruned...)
	s.end(status, e, res)
}

func oldRunsWarning(err error) string {
	return display.Message("cannot remove the files of old runs, which contain private keys: %v", err)
}

// findOldRuns returns the directory in which the step saves files, and the directories of old runs in it that are
// to be removed. It changes nothing.
func (s *stepRun) findOldRuns(ctx context.Context) (savesIn string, dirs []string, err error) {
	isRollback := s.plan.toUndo != nil // It restores files from the directories of earlier runs.
	if s.step.spec.OldRuns == nil || isRollback {
		return "", nil, nil
	}
	if s.followsPruningStep() {
		return ReplacedDir, nil, nil
	}
	run := s.plan.Run
	probe := s.readOnly(&recorder{Host: s.reconnector.patient(s.machine()), s: s})
	savesIn, dirs, err = s.step.spec.OldRuns(ctx, probe, s.actionAsFarAsKnown(), run.ID, s.play.vars[s.h.name].Vars)

	// An operation is a run together with the runs that resume it. A rollback undoes them as one, so it needs the
	// directories of all of them. The IDs of runs sort by time.
	firstRun := run.operation()
	return savesIn, slices.DeleteFunc(dirs, func(dir string) bool {
		itsRun, _, _ := strings.Cut(strings.TrimPrefix(dir, savesIn+"/"), "/")
		itsRun, _, _ = strings.Cut(itsRun, "@") // In a shared directory, the name of the host may follow.
		isNeededForRollback := firstRun <= itsRun && itsRun <= run.ID
		isTakenByEarlierStep := slices.ContainsFunc(s.h.reports, func(r *StepReport) bool { return slices.Contains(r.Removed, dir) })
		return isNeededForRollback || isTakenByEarlierStep
	}), err
}

// followsPruningStep reports whether an earlier step has removed the replaced files of old runs by the same variables.
// To look again would compare the whole record with the host once more.
func (s *stepRun) followsPruningStep() bool {
	return len(s.step.spec.ReadsVars) > 0 && slices.ContainsFunc(s.h.reports, func(r *StepReport) bool {
		return r.SavesIn == ReplacedDir && r.Play == s.play.Name && r.On == s.step.On
	})
}

// actionAsFarAsKnown returns the step's action, even if a plan could not check the step because it depends on the
// changes of earlier ones.
func (s *stepRun) actionAsFarAsKnown() Action {
	if s.action != nil { // The step has been checked.
		return s.action
	}
	if action, _ := s.newAction(); action != nil { // The plan can work out the step's arguments.
		return action
	}
	return s.step.spec.New(Workspace{}) // The arguments need outputs that only a run has, so they are left unset.
}
