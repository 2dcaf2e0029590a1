package record

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// Restore gives entries of one user the state that their histories want. It records that in the directory save, unless
// that is "". It is the only function with which a rollback changes the files of a host.
func Restore(ctx context.Context, h engine.Host, user, save string, histories []History) error {
	var replacements []Replacement
	for _, history := range histories {
		replacements = append(replacements, Replacement{
			Name: history.Name, Now: history.Now, Want: history.Want,
			Source: history.Source, TakesAttributes: history.takesAttributes,
		})
	}
	err := Put(ctx, h, user, save, replacements)
	return errors.Join(err, relink(ctx, h, histories))
}

// relink makes restored files hard links to their other names again, if the run has parted them from those.
func relink(ctx context.Context, h engine.Host, histories []History) error {
	parted := map[string][]string{} // by old inode
	links := map[string]int{}       // by old inode: how many names it had before the run has replaced the first
	for _, history := range histories {
		if old := history.Base.Inode; history.Want.Kind == File && !history.SharesOldInode() {
			parted[old.Number] = append(parted[old.Number], history.Now.Path)
			links[old.Number] = max(links[old.Number], old.Links)
		}
	}
	for _, inode := range slices.Sorted(maps.Keys(parted)) {
		if links[inode] < 2 {
			continue
		}
		args := []string{h.Path("/"), inode, strconv.Itoa(links[inode])}
		for _, name := range parted[inode] {
			args = append(args, h.Path(name))
		}
		out, err := h.Exec(ctx, engine.Script("restore the hard links", relinkScript, args...))
		if err != nil {
			return err
		}
		if len(out.Stdout) > 0 {
			engine.Warn(ctx, display.Message("%s is restored, but is no hard link to all of its former names, because those have changed or were not found", Names(parted[inode])))
		}
	}
	return nil
}

// MayBeForeign reports whether the present entry may be the work of somebody else, so that a rollback has to keep a copy
// if it overwrites the entry. Nobody can tell a command's changes from those that others have made while it ran.
func (h History) MayBeForeign() bool { return h.Conflict || h.Command() != "" || h.endsUnknown() }

// endsUnknown reports whether something is at the path, and the record does not say what the run has left there.
func (h History) endsUnknown() bool {
	return h.Now.Kind != Absent && len(h.Changes) > 0 && h.Last().New.Kind == Anything
}

// These follow the directory of a step in the name of that in which [KeepPresent] saves what is about to be replaced.
const (
	Undone   = ".undone"   // by the rollback of the step
	Repaired = ".repaired" // by repair-run
)

// IsRestoration reports whether [KeepPresent] has recorded the change.
func (c Change) IsRestoration() bool {
	return strings.HasPrefix(path.Ext(c.Dir), Undone) || strings.HasPrefix(path.Ext(c.Dir), Repaired)
}

// KeepPresent saves entries before they are restored, and records that they will be. It returns the directory of the
// copies. That is dir, with a number after it if an earlier rollback has used dir.
func KeepPresent(ctx context.Context, h engine.Host, dir string, histories []History) (keptIn string, err error) {
	if len(histories) == 0 {
		return dir, nil
	}
	used, err := h.ReadFiles(ctx, Pattern(dir)+"*/")
	if err != nil {
		return "", err
	}
	if len(used) > 0 {
		dir += "-" + strconv.Itoa(len(used)+1)
	}
	var drafts []draft
	for _, history := range histories {
		drafts = append(drafts, draft{Change: history.restoration(), original: history.Now.Path})
	}
	return dir, add(ctx, h, dir, drafts)
}

// restoration returns the change that a rollback makes.
func (h History) restoration() Change {
	return Change{Name: h.Name, Path: h.Now.Path, User: h.Base.User, Old: h.Now.Entry, New: h.Want}
}

// Foreign returns the histories whose present entries may be the work of somebody else.
func Foreign(histories []History) []History {
	return slices.DeleteFunc(slices.Clone(histories), func(h History) bool { return !h.MayBeForeign() })
}

// Overwrites returns warnings that name the entries that may be foreign. dir is where their copies are kept.
func Overwrites(histories []History, dir string) (warnings []string) {
	var forced []string
	byCommand := map[string][]string{}
	for _, h := range histories {
		if h.Conflict {
			forced = append(forced, h.label())
		} else if h.MayBeForeign() && !h.IsRestored() {
			step := cmp.Or(h.Command(), path.Base(h.Base.Dir))
			byCommand[step] = append(byCommand[step], h.Name)
		}
	}
	if len(forced) > 0 {
		warnings = append(warnings, display.Message("the rollback overwrites the changes of others to %s; it keeps their versions below %s", Names(forced), dir))
	}
	for _, step := range slices.Sorted(maps.Keys(byCommand)) {
		warnings = append(warnings, display.Message("the rollback undoes what has changed while step %s ran: %s; it keeps the versions that it replaces below %s",
			step, Names(byCommand[step]), dir))
	}
	return warnings
}
