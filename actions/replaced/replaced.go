package replaced

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/engine"
)

// File is a file that a run has replaced, created or removed.
type File struct {
	Path      string
	Run       string // the first one that has replaced it
	User      string // the owner, if the file is in a home directory
	Saved     string // path of the old version
	Old       string // SHA-256 before the run; "-" if there was no file, "link" for a symbolic link
	New       string // SHA-256 after the run; "-" if it was removed, "*" (Regenerated) if unknown
	Last      batch  // the batch that replaced it last
	SavedHash string // current SHA-256 of the old version; "-" if it no longer exists
	Now       string // current SHA-256 of the file; "-" if there is none, or "link TARGET"
	target    string // "link TARGET" of the old version, if that was a link

	Err error // why a file in a home directory cannot be read
}

// batch is one call that replaced files together.
type batch struct {
	Time  time.Time
	Old   string // SHA-256 of the file before
	Saved string // path of that version
}

// Restored reports whether the file is the same as before the run.
func (f File) Restored() bool {
	if f.Old == "link" {
		return f.Now == f.target
	}
	return f.Now == f.Old
}

// Untouched reports whether the file is unchanged since the run.
func (f File) Untouched() bool {
	return f.Now == f.New || f.New == "link" || f.New == Regenerated && f.Now != f.Last.Old
}

// Verify returns an error if the old version is not what the run has saved. logged are the hashes in
// its log, by path.
func (f File) Verify(logged map[string]string) error {
	switch hash, known := logged[f.Path]; {
	case known && hash != f.Old && hash != engine.Withheld:
		return fmt.Errorf("%s: the stored hash does not match the run's log", f.Path)
	case f.Old != "-" && f.Old != "link" && f.SavedHash != f.Old:
		return fmt.Errorf("%s: its old version %s is missing or was altered", f.Path, f.Saved)
	case f.Old == "link" && !strings.HasPrefix(f.SavedHash, "link "):
		return fmt.Errorf("%s: its old version %s is not a symbolic link", f.Path, f.Saved)
	}
	return nil
}

// Secret reports whether a version of the file may hold a secret: the log says so, or has ended
// before it could.
func (f File) Secret(logged map[string]string) bool {
	return logged[f.Path] == "" || logged[f.Path] == engine.Withheld
}

// Regenerated stands for the hash of a file that was moved aside for its owner to generate a
// new one, whose hash is unknown.
const Regenerated = "*"

// states returns the state of each file, as state.sh prints it.
func states(ctx context.Context, p engine.Probe, files ...string) ([]string, error) {
	return hashes(ctx, p, engine.Script("compute the hashes of files", stateScript), files)
}

// sums returns the SHA-256 of each file; links are followed.
func sums(ctx context.Context, p engine.Probe, files ...string) ([]string, error) {
	return hashes(ctx, p, engine.Script("compute the hashes of files", sumScript), files)
}

// hashes runs a script that prints one result for each file.
func hashes(ctx context.Context, p engine.Probe, script engine.Command, files []string) ([]string, error) {
	if len(files) == 0 {
		return nil, nil
	}
	for _, f := range files {
		script.Argv = append(script.Argv, p.Path(f))
	}
	out, err := p.Query(ctx, script)
	if err != nil {
		return nil, err
	}
	answers := strings.SplitAfter(string(out.Stdout), "\x00")
	if len(answers) != len(files)+1 {
		return nil, fmt.Errorf("got %d results for %d files", len(answers)-1, len(files))
	}
	for i := range files {
		answers[i] = strings.TrimSuffix(answers[i], "\x00")
	}
	return answers[:len(files)], nil
}

// Read lists the files that a run has replaced on a host. A file that several steps have
// replaced is listed once, with its first old version and its last new one.
func Read(ctx context.Context, p engine.Probe, run string) ([]File, error) {
	return read(ctx, p, "*", run)
}

// ReadAll is Read for all attempts of an operation.
func ReadAll(ctx context.Context, p engine.Probe, runs []string) ([]File, error) {
	return read(ctx, p, "*", runs...)
}

// read is ReadAll for the steps that match a pattern.
func read(ctx context.Context, p engine.Probe, steps string, runs ...string) ([]File, error) {
	var patterns []string
	for _, run := range runs {
		patterns = append(patterns, path.Join(engine.ReplacedDir, run, steps, engine.ReplacedList))
	}
	lists, err := p.ReadFiles(ctx, patterns...)
	if err != nil {
		return nil, fmt.Errorf("files that run %s has replaced: %w", strings.Join(runs, ", "), err)
	}
	type line struct {
		engine.Replaced
		dir string
	}
	var all []line
	for _, l := range lists {
		if l.Err != "" {
			return nil, fmt.Errorf("%s: %s", l.Path, l.Err)
		}
		for _, r := range engine.ParseReplaced(l.Data) {
			all = append(all, line{r, path.Dir(l.Path)})
		}
	}
	slices.SortStableFunc(all, func(a, b line) int { return a.Time.Compare(b.Time) })
	var files []File
	for _, l := range all {
		i := slices.IndexFunc(files, func(f File) bool { return f.Path == l.Path })
		if i < 0 {
			i = len(files)
			files = append(files, File{Path: l.Path, Run: path.Base(path.Dir(l.dir)), User: l.User, Saved: path.Join(l.dir, l.Path), Old: l.Old})
		}
		files[i].New, files[i].Last = l.New, batch{l.Time, l.Old, path.Join(l.dir, l.Path)}
	}
	var names []string
	for _, f := range files {
		names = append(names, f.Saved)
		if f.User == "" {
			names = append(names, f.Path)
		}
	}
	now, err := states(ctx, p, names...)
	if err != nil {
		return nil, err
	}
	for i := range files {
		f := &files[i]
		f.SavedHash, now = now[0], now[1:]
		if f.User != "" {
			f.Err = InHome(ctx, f.User, func(ctx context.Context) error { return f.resolve(ctx, p) })
			continue
		}
		f.Now, now = now[0], now[1:]
		if f.Old == "link" {
			f.target = f.SavedHash
		} else if strings.HasPrefix(f.Now, "link ") {
			if err := f.resolve(ctx, p); err != nil {
				return nil, err
			}
		}
	}
	for i, f := range files { // a later attempt may have been reverted, or cut off before its rename
		if len(runs) > 1 && slices.ContainsFunc(all, func(l line) bool { return l.Path == f.Path && l.New == f.Now }) {
			files[i].New = f.Now
		}
	}
	return files, ctx.Err()
}

// LastWriter returns the run that wrote the current version of all these files, "" if there is none.
func LastWriter(ctx context.Context, p engine.Probe, files []File) (run string, err error) {
	lists, err := p.ReadFiles(ctx, path.Join(engine.ReplacedDir, "*", "*", engine.ReplacedList))
	if err != nil {
		return "", err
	}
	written := map[string]map[string]bool{} // by run: files
	for _, l := range lists {
		run := path.Base(path.Dir(path.Dir(l.Path)))
		if written[run] == nil {
			written[run] = map[string]bool{}
		}
		for _, r := range engine.ParseReplaced(l.Data) {
			written[run][r.Path+"\x00"+r.New] = true
		}
	}
	for _, run := range slices.Backward(slices.Sorted(maps.Keys(written))) {
		if !slices.ContainsFunc(files, func(f File) bool { return !written[run][f.Path+"\x00"+f.Now] }) {
			return run, nil
		}
	}
	return "", nil
}

// resolve reads the current hash of a file, or of the file that a link leads to.
func (f *File) resolve(ctx context.Context, p engine.Probe) error {
	hashes, err := sums(ctx, p.LookAs(f.User), f.Path)
	if err == nil {
		f.Now = hashes[0]
	}
	return err
}

// restore returns files to their state before a run, and saves the current ones in stash;
// the files belong to its user. Files that existed before and after the run are replaced
// together, because keys must match their certificates.
func restore(ctx context.Context, h engine.Host, files []File, stash *Stash) error {
	var together []engine.Copy
	var errs []error
	for _, f := range files {
		switch {
		case f.Restored():
		case f.Old == "-":
			errs = append(errs, h.ActAs(stash.User).Remove(ctx, f.Path, stash.Dir))
		case f.Old == "link" || f.New == "link": // never in a home directory, where links are followed
			list, kept := path.Join(stash.Dir, engine.ReplacedList), path.Join(stash.Dir, f.Path)
			if _, err := h.Exec(ctx, engine.Script("restore the link or file", restoreLinkScript, h.Path(f.Path), h.Path(kept), h.Path(list), f.Path, h.Path(f.Saved))); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", f.Path, err))
			}
		default:
			together = append(together, engine.Copy{Src: f.Saved, Dst: f.Path})
		}
	}
	if len(together) > 0 {
		errs = append(errs, stash.InstallAll(ctx, h, together))
	}
	return errors.Join(errs...)
}

// Restore returns the files of all users to their state before a run, and saves the current
// ones in dir. A failure in a home directory is no error: it is returned in homes, by user.
func Restore(ctx context.Context, h engine.Host, files []File, dir string) (homes map[string]error, err error) {
	byUser := map[string][]File{}
	for _, f := range files {
		byUser[f.User] = append(byUser[f.User], f)
	}
	homes = map[string]error{}
	for _, user := range slices.Sorted(maps.Keys(byUser)) { // "" is the first
		stash := &Stash{Dir: dir, User: user}
		if user == "" {
			err = restore(ctx, h, byUser[user], stash)
			continue
		}
		if err := InHome(ctx, user, func(ctx context.Context) error { return restore(ctx, h, byUser[user], stash) }); err != nil {
			homes[user] = err
		}
	}
	return homes, err
}
