package replaced

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// Stash replaces files for a step, and saves their old versions below Dir on the host, under
// their full paths.
type Stash struct {
	Dir    string
	User   string   // the files are in this user's home directory, and are replaced with their rights; "" is root
	Undoes bool     // has no effect: a rollback removes no old runs
	paths  []string // in the order of replacement
	New    []string // files that did not exist before
	was    map[string]engine.File
}

// Install replaces dst with src, and saves the old dst.
func (s *Stash) Install(ctx context.Context, h engine.Host, src, dst string, opt engine.FileOptions) error {
	if err := s.note(ctx, h, dst); err != nil {
		return err
	}
	opt.Save = s.Dir
	return h.ActAs(s.User).Install(ctx, src, dst, opt)
}

// InstallAll replaces several files together, and saves the old ones.
func (s *Stash) InstallAll(ctx context.Context, h engine.Host, files []engine.Copy) error {
	var dsts []string
	for _, f := range files {
		dsts = append(dsts, f.Dst)
	}
	if err := s.note(ctx, h, dsts...); err != nil {
		return err
	}
	return h.ActAs(s.User).InstallAll(ctx, files, engine.FileOptions{Save: s.Dir})
}

// Write replaces dst with data, and saves the old dst.
func (s *Stash) Write(ctx context.Context, h engine.Host, dst string, data []byte, opt engine.FileOptions) error {
	if err := s.note(ctx, h, dst); err != nil {
		return err
	}
	opt.Save = s.Dir
	return h.ActAs(s.User).WriteFile(ctx, dst, data, opt)
}

// Upload is Write with data that need not fit into memory.
func (s *Stash) Upload(ctx context.Context, h engine.Host, dst string, data engine.Data, opt engine.FileOptions) error {
	if err := s.note(ctx, h, dst); err != nil {
		return err
	}
	opt.Save = s.Dir
	return h.ActAs(s.User).Upload(ctx, dst, data, opt)
}

// Retire moves files aside, so that their owner generates new ones.
func (s *Stash) Retire(ctx context.Context, h engine.Host, files ...string) error {
	if err := s.note(ctx, h, files...); err != nil {
		return err
	}
	argv, remove := []string{h.Path(path.Join(s.Dir, engine.ReplacedList))}, []string{"rm", "-f", "--"}
	for _, f := range s.paths {
		argv = append(argv, h.Path(f), h.Path(path.Join(s.Dir, f)), f)
		remove = append(remove, h.Path(f))
	}
	if _, err := h.Exec(ctx, engine.Script("save "+strings.Join(s.paths, ", "), retireScript, argv...)); err != nil {
		return err
	}
	_, err := h.Exec(ctx, engine.Command{Argv: remove})
	return err
}

// note records which of the files exist, before they are replaced.
func (s *Stash) note(ctx context.Context, h engine.Host, files ...string) error {
	files = slices.DeleteFunc(slices.Clone(files), func(f string) bool {
		return slices.Contains(s.paths, f) || slices.Contains(s.New, f)
	})
	if len(files) == 0 {
		return nil
	}
	var have []engine.File
	err := node.Parallel(
		func() error {
			if len(s.paths)+len(s.New) > 0 {
				return nil
			}
			return s.Prepare(ctx, h)
		},
		func() (err error) { have, err = h.ActAs(s.User).ReadFiles(ctx, files...); return err },
	)
	if err != nil {
		return err
	}
	for _, f := range files {
		if i := slices.IndexFunc(have, func(h engine.File) bool { return h.Path == f }); i >= 0 {
			s.paths = append(s.paths, f)
			if s.was == nil {
				s.was = map[string]engine.File{}
			}
			s.was[f] = have[i]
		} else {
			s.New = append(s.New, f)
		}
	}
	return nil
}

// Prepare creates and marks the run's directory, the parent of Dir.
func (s *Stash) Prepare(ctx context.Context, h engine.Host) error {
	if _, err := h.Exec(ctx, engine.Script("create it", prepareScript, h.Path(path.Dir(s.Dir)))); err != nil {
		return fmt.Errorf("directory for replaced files: %w", err)
	}
	return nil
}

// Revert restores the replaced files, all together if possible, and removes new ones. If one
// file cannot be restored, the others still are. Expired certificates are not restored.
func (s *Stash) Revert(ctx context.Context, h engine.Host) error {
	asUser := h.ActAs(s.User)
	changed, err := s.changed(ctx, h)
	errs := []error{err}
	var copies []engine.Copy
	for _, c := range changed {
		copies = append(copies, engine.Copy{Src: c.saved.Path, Dst: c.path})
	}
	keep, err := Outlived(ctx, h, s.User, copies)
	errs = append(errs, err, NotRestored(slices.Sorted(maps.Keys(keep))))
	changed = slices.DeleteFunc(changed, func(c replacement) bool { return keep[c.path] })
	var together []engine.Copy
	for _, c := range changed {
		if c.sameAttributes {
			together = append(together, engine.Copy{Src: c.saved.Path, Dst: c.path})
		}
	}
	if asUser.InstallAll(ctx, together, engine.FileOptions{}) != nil {
		together = nil // one by one, to restore as many as possible
	}
	for _, c := range slices.Backward(changed) {
		if c.sameAttributes && together != nil {
			continue
		}
		opt := engine.FileOptions{Mode: c.saved.Mode, Owner: fmt.Sprintf("%d:%d", c.saved.UID, c.saved.GID)}
		if err := asUser.Install(ctx, c.saved.Path, c.path, opt); err != nil {
			errs = append(errs, display.Errorf("%s: %w; its old version is %s", c.path, err, c.saved.Path))
		}
	}
	for _, p := range slices.Backward(s.New) {
		if !keep[p] { // the key of a certificate that stays
			errs = append(errs, asUser.Remove(ctx, p, ""))
		}
	}
	return errors.Join(errs...)
}

// replacement is a file that differs from its old version.
type replacement struct {
	path           string
	saved          engine.File // path of the old version
	sameAttributes bool        // only the content differs
}

// changed lists the files that differ from their old versions. Files that were noted but not
// replaced are not included: perhaps they cannot be replaced.
func (s *Stash) changed(ctx context.Context, h engine.Host) ([]replacement, error) {
	if len(s.paths) == 0 {
		return nil, nil
	}
	var names []string
	for _, p := range s.paths {
		names = append(names, path.Join(s.Dir, p))
	}
	asUser := h.ActAs(s.User)
	var kept, list []engine.File
	var old, now []string
	err := node.Parallel(
		func() (err error) { kept, err = h.ReadFiles(ctx, names...); return err },
		func() (err error) { list, err = asUser.ReadFiles(ctx, s.paths...); return err },
		func() (err error) { old, err = sums(ctx, h, names...); return err },
		func() (err error) { now, err = sums(ctx, asUser, s.paths...); return err },
	)
	if err != nil {
		return nil, err
	}
	files := map[string]engine.File{}
	for _, f := range slices.Concat(kept, list) {
		files[f.Path] = f
	}
	var out []replacement
	var missing []error
	for i, p := range s.paths {
		saved, ok := files[path.Join(s.Dir, p)]
		if !ok {
			if now := files[p]; !now.ModTime.Equal(s.was[p].ModTime) || now.Size != s.was[p].Size {
				missing = append(missing, fmt.Errorf("%s was replaced, but its old version %s no longer exists", p, path.Join(s.Dir, p)))
			}
			continue
		}
		current, ok := files[p]
		same := ok && current.Mode == saved.Mode && current.UID == saved.UID && current.GID == saved.GID
		if !same || old[i] != now[i] {
			out = append(out, replacement{path: p, saved: saved, sameAttributes: same})
		}
	}
	return out, errors.Join(missing...)
}
