package files

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"certbook/actions/replaced"
	"certbook/engine"
)

// RestoreDir restores a directory from a backup of backup-dir.
type RestoreDir struct {
	Src  string `yaml:"src" required:"true" examples:"[/var/backups/certbook/20261124T080000Z-0a1b2c/etc@kubernetes]" doc:"the backup, for example /var/backups/certbook/RUN/etc@kubernetes"`
	Dest string `yaml:"dest" required:"true" examples:"[/etc/kubernetes]" doc:"the directory to restore"`

	replaced  replaced.Stash
	workspace engine.Workspace

	// Deprecated: the workspace has the directories.
	Save string
}

// RestoreDirSpec describes the action restore-dir.
func RestoreDirSpec() engine.Spec {
	return engine.Spec{
		New:     func(w engine.Workspace) engine.Action { return &RestoreDir{workspace: w} },
		Verb:    "restore",
		Object:  "file",
		Scope:   engine.ScopeAnyHost,
		Summary: "restore a directory from a backup",
		Doc:     `Compares both trees by hash, mode and owner, and replaces the files that differ, each atomically. Restored files get the current time, so that restart-container restarts the processes that read them. Files that are not in the backup are not removed.`,
		Example: `- id: restore
  action: restore-dir
  with:
    src: /var/backups/certbook/20261124T041500Z-x7k2/etc@kubernetes
    dest: /etc/kubernetes`,

		Outdates: true,
	}
}

var (
	_ engine.Reverter  = (*RestoreDir)(nil)
	_ engine.Validator = (*RestoreDir)(nil)
)

// Validate implements engine.Validator.
func (a *RestoreDir) Validate() error {
	for name, p := range map[string]string{"src": a.Src, "dest": a.Dest} {
		if !path.IsAbs(p) || path.Clean(p) == "/" {
			return fmt.Errorf("%s: %q is not the absolute path of a directory", name, p)
		}
	}
	return nil
}

// Check implements engine.Action.
func (a *RestoreDir) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	a.workspace = a.workspace.At(a.Save, "", "")
	exists, err := exist(ctx, p, a.Src)
	if err != nil {
		return engine.Result{}, err
	}
	if !exists[0] {
		return engine.Result{}, fmt.Errorf("src: no backup %s on this host", a.Src)
	}
	d, err := differences(ctx, p, a.Src, a.Dest)
	for i := range d {
		d[i].Path = path.Join(a.Dest, d[i].Subject)
		if ext := path.Ext(d[i].Path); ext != ".crt" && ext != ".key" { // it is not read, and may hold a password
			a.workspace.Withhold(d[i].Path)
		}
	}
	return engine.Result{Changes: d}, err
}

// differences lists the differences of dest from the copy src.
func differences(ctx context.Context, p engine.Probe, src, dest string) ([]engine.Change, error) {
	want, have, err := trees(ctx, p, src, dest)
	if err != nil {
		return nil, err
	}
	return difference(want, have), nil
}

// Apply implements engine.Applier.
func (a *RestoreDir) Apply(ctx context.Context, h engine.Host) error {
	a.replaced.Dir = a.workspace.Replaced()
	return restoreWith(ctx, h, a.Src, a.Dest, &a.replaced, nil)
}

// Revert implements engine.Reverter.
func (a *RestoreDir) Revert(ctx context.Context, h engine.Host) error {
	return a.replaced.Revert(ctx, h)
}

// restore restores dest from the copy src for a rollback. It does not restore expired
// certificates (the step that renewed them reports that), nor logs.
func restore(ctx context.Context, h engine.Host, src, dest string) error {
	changes, err := differences(ctx, h, src, dest)
	if err != nil {
		return err
	}
	var copies []engine.Copy
	for _, c := range changes {
		copies = append(copies, engine.Copy{Src: path.Join(src, c.Subject), Dst: path.Join(dest, c.Subject)})
	}
	keep, err := replaced.Outlived(ctx, h, "", copies)
	if err != nil {
		return err
	}
	for _, c := range copies {
		if path.Ext(c.Dst) == ".log" {
			keep[c.Dst] = true
		}
	}
	return restoreWith(ctx, h, src, dest, nil, keep)
}

// restoreWith restores dest from the copy src, except the files in keep.
func restoreWith(ctx context.Context, h engine.Host, src, dest string, stash *replaced.Stash, keep map[string]bool) error {
	want, have, err := trees(ctx, h, src, dest)
	if err != nil {
		return err
	}
	kept := func(c engine.Change) bool { return keep[path.Join(dest, c.Subject)] }
	changes := slices.DeleteFunc(difference(want, have), kept)
	slices.SortStableFunc(changes, func(a, b engine.Change) int { // directories before their content
		return strings.Count(a.Subject, "/") - strings.Count(b.Subject, "/")
	})
	var together []engine.Copy // keys are replaced with their certificates
	for _, c := range changes {
		want, have := want[c.Subject], have[c.Subject]
		from, to := path.Join(src, c.Subject), path.Join(dest, c.Subject)
		if want.kind == "f" && have.kind == "f" && want.mode == have.mode && want.owner == have.owner {
			together = append(together, engine.Copy{Src: from, Dst: to})
			continue
		}
		if err := restoreNode(ctx, h, want, have, from, to, stash); err != nil {
			return fmt.Errorf("%s: %w", to, err)
		}
	}
	if err := restoreFiles(ctx, h, together, stash); err != nil {
		return err
	}
	left, err := differences(ctx, h, src, dest)
	if left = slices.DeleteFunc(left, kept); err != nil || len(left) > 0 {
		if err == nil {
			err = fmt.Errorf("%s differs from the backup after it was restored", path.Join(dest, left[0].Subject))
		}
		return err
	}
	return nil
}

// restoreFiles replaces files that only differ in content.
func restoreFiles(ctx context.Context, h engine.Host, files []engine.Copy, stash *replaced.Stash) error {
	if stash == nil {
		return h.InstallAll(ctx, files, engine.FileOptions{})
	}
	return stash.InstallAll(ctx, h, files)
}

func restoreNode(ctx context.Context, h engine.Host, want, have entry, from, to string, stash *replaced.Stash) error {
	if want.kind != "f" || have.kind != "" && have.kind != "f" {
		_, err := h.Exec(ctx, engine.Script("restore "+to, nodeScript, want.kind, h.Path(from), h.Path(to)))
		return err
	}
	mode, err := parseMode(want.mode)
	if err != nil {
		return err
	}
	opt := engine.FileOptions{Mode: mode, Owner: want.owner}
	if stash == nil {
		return h.Install(ctx, from, to, opt)
	}
	return stash.Install(ctx, h, from, to, opt)
}
