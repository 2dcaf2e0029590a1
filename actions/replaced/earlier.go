package replaced

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"certbook/engine"
	"certbook/schema/display"
)

// RestoreStep is [Stash.Revert] for the files that a step has replaced in an earlier run. As time has
// passed, it restores no file of a user if somebody has changed one of them, or an old version.
// If optional is set, a failure in a home directory is no error.
func RestoreStep(ctx context.Context, h engine.Host, earlier engine.Attempt, optional bool) error {
	return restoreStep(ctx, h, earlier, optional, func([]File) error { return nil })
}

// RestoreStepIf is [RestoreStep] with a last check of the files that it is about to restore for one user.
// If allowed returns an error, none of them is restored.
func RestoreStepIf(ctx context.Context, h engine.Host, earlier engine.Attempt, allowed func([]File) error) error {
	return restoreStep(ctx, h, earlier, false, allowed)
}

func restoreStep(ctx context.Context, h engine.Host, earlier engine.Attempt, optional bool, allowed func([]File) error) error {
	files, err := read(ctx, h, earlier.Step, earlier.Run)
	if err != nil {
		return err
	}
	if len(files) == 0 && len(earlier.Replaced) > 0 {
		return fmt.Errorf("the old files in %s have been removed", earlier.Workspace.Replaced())
	}
	byUser := map[string][]File{}
	for _, f := range files {
		if f.Err != nil || !f.Restored() {
			byUser[f.User] = append(byUser[f.User], f)
		}
	}
	var errs []error
	for _, user := range slices.Sorted(maps.Keys(byUser)) {
		back := func(ctx context.Context) error { return restoreEarlier(ctx, h, earlier, user, byUser[user], allowed) }
		if user == "" {
			errs = append(errs, back(ctx))
		} else if err := InHome(ctx, user, back); !optional {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func restoreEarlier(ctx context.Context, h engine.Host, earlier engine.Attempt, user string, files []File, allowed func([]File) error) error {
	var copies []engine.Copy
	for _, f := range files {
		if err := errors.Join(f.Err, f.Verify(earlier.Replaced)); err != nil {
			return err
		}
		if f.Secret(earlier.Replaced) {
			earlier.Withhold(f.Path)
		}
		if !f.Untouched() {
			return display.Errorf("%s was changed since run %s; its old version is %s", f.Path, earlier.Run, f.Saved)
		}
		if f.Old != "-" && f.Old != "link" {
			copies = append(copies, engine.Copy{Src: f.Saved, Dst: f.Path})
		}
	}
	keep, err := Outlived(ctx, h, user, copies)
	if err != nil {
		return err
	}
	files = slices.DeleteFunc(files, func(f File) bool { return keep[f.Path] })
	if err := allowed(files); err != nil {
		return err
	}
	stash := &Stash{Dir: earlier.Workspace.Replaced() + ".undone", User: user}
	return errors.Join(restore(ctx, h, files, stash), NotRestored(slices.Sorted(maps.Keys(keep))))
}
