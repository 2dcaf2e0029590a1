package issue

import (
	"context"

	"certbook/actions/replaced"
	"certbook/engine"
)

// Files changes the certificates, keys and kubeconfigs of a host for one step. It saves their old
// versions, so that the step can be rolled back.
//
// Each call is judged by the state that it leaves behind. A certificate and its key, and other files
// that only work together, therefore belong in one call of InstallAll.
type Files struct {
	Dir string // where the old versions are saved: engine.Workspace.Replaced

	stash replaced.Stash
}

// saving returns the stash that saves old versions in Dir.
func (f *Files) saving() *replaced.Stash {
	f.stash.Dir = f.Dir
	return &f.stash
}

// InstallAll replaces several files together with other files of the same host.
func (f *Files) InstallAll(ctx context.Context, h engine.Host, files []engine.Copy) error {
	return f.saving().InstallAll(ctx, h, files)
}

// Install replaces dst with src, which is a file on the same host.
func (f *Files) Install(ctx context.Context, h engine.Host, src, dst string, opt engine.FileOptions) error {
	return f.saving().Install(ctx, h, src, dst, opt)
}

// Write replaces dst with data.
func (f *Files) Write(ctx context.Context, h engine.Host, dst string, data []byte, opt engine.FileOptions) error {
	return f.saving().Write(ctx, h, dst, data, opt)
}

// Remove removes a file, and saves it for a rollback of the whole run.
func (f *Files) Remove(ctx context.Context, h engine.Host, file string) error {
	return h.Remove(ctx, file, f.Dir)
}

// Retire moves files aside, so that the program that owns them generates new ones.
func (f *Files) Retire(ctx context.Context, h engine.Host, files ...string) error {
	return f.saving().Retire(ctx, h, files...)
}

// Created records that the step has created a file in another way, so that Revert removes it.
func (f *Files) Created(file string) {
	f.stash.New = append(f.stash.New, file)
}

// Revert undoes the changes of the step. It is the body of an action's Revert.
func (f *Files) Revert(ctx context.Context, h engine.Host) error {
	return f.saving().Revert(ctx, h)
}

// RestoreStep undoes the changes that a step has made in an earlier run. It is the body of an
// action's Restore.
func RestoreStep(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return replaced.RestoreStep(ctx, h, earlier, false)
}

// CheckDestroy returns the error with which Destroy would refuse. An action calls it in its Check.
func CheckDestroy(_ context.Context, _ engine.Probe, _ ...string) error {
	return nil
}

// Destroy removes files with private keys for good: no old version is saved.
func Destroy(ctx context.Context, h engine.Host, files ...string) error {
	if err := CheckDestroy(ctx, h, files...); err != nil {
		return err
	}
	for _, file := range files {
		if err := h.Remove(ctx, file, ""); err != nil {
			return err
		}
	}
	return nil
}
