package basic

import (
	"context"
	"slices"

	"certbook/actions/internal/hostio/inrun"
	"certbook/engine"
	"certbook/internal/contract"
)

// This file tells the path in creates from what a failed command has left there. See [contract.Leftovers].

// findCreated reports whether the path exists, and whether it is still as an earlier run has left it without success.
func (a *RunCommand) findCreated(ctx context.Context, p engine.Probe) (exists, isUnfinished bool, err error) {
	notes := inrun.Of(p).Leftovers()
	if notes == nil || a.ran {
		files, err := p.ReadFiles(ctx, a.Creates)
		return len(files) > 0, false, err
	}
	note := notes.NotePath(ctx, a.Creates)
	files, err := p.ReadFiles(ctx, a.Creates, note)
	if err != nil {
		return false, false, err
	}
	isNote := func(f engine.File) bool { return f.Path == note }
	a.hasNoNote = !slices.ContainsFunc(files, isNote)
	exists = slices.ContainsFunc(files, func(f engine.File) bool { return !isNote(f) })
	willBeWritten := slices.ContainsFunc(files, func(f engine.File) bool { return f.Pending })
	if !exists || a.hasNoNote || willBeWritten {
		return exists, false, nil
	}
	leftover, err := notes.ReadNote(ctx, a.Creates)
	isUnfinished = leftover == contract.Unfinished || leftover == contract.ExitedWell && !a.succeedsWithZero()
	return true, isUnfinished, err
}

// succeedsWithZero reports whether the exit code 0 is enough to know that the command has succeeded.
func (a *RunCommand) succeedsWithZero() bool {
	failed, err := a.judge(a.FailedWhen, engine.Output{})
	return err == nil && !failed && !a.judgesOutput()
}

// Conclude implements contract.Concluder. It ignores errors, because a note that stays as it is says no more than the
// machine has seen itself.
func (a *RunCommand) Conclude(ctx context.Context, h engine.Host, hasSucceeded bool) {
	notes := inrun.Of(h).Leftovers()
	switch {
	case a.Creates == "" || a.hasNoNote || notes == nil:
	case hasSucceeded:
		_ = notes.RemoveNote(ctx, a.Creates)
	case a.hasEnded:
		_ = notes.NoteFailure(ctx, a.Creates)
	}
}

// keepingUnfinished calls undo. If that changes an unfinished file, it does not count as somebody's repair.
func (a *RunCommand) keepingUnfinished(ctx context.Context, h engine.Host, undo func() error) error {
	notes := inrun.Of(h).Leftovers()
	if a.Creates == "" || notes == nil {
		return undo()
	}
	before, _ := notes.ReadNote(ctx, a.Creates) // The undo must run in any case.
	err := undo()
	if before == contract.Unfinished {
		_ = notes.NoteFailure(ctx, a.Creates)
	}
	return err
}
