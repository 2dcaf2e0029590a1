package record

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// Backup describes a backup of backup-dir. It is stored as JSON beside the copy, at [DescriptionOf].
type Backup struct {
	Source   string   `json:"source"`
	Copy     string   `json:"copy"`
	LeaveOut []string `json:"leave_out,omitempty"` // see Tree

	// These are only set in the directory of a watch.
	Command string            `json:"command,omitempty"`
	LeftOut map[string]string `json:"left_out,omitempty"` // by real path: the inodes of the files that are left out
}

// DescriptionOf returns the path of the file that describes a backup.
func DescriptionOf(backup string) string {
	return path.Join(path.Dir(backup), "."+path.Base(backup)+".json")
}

const (
	// watching follows the directory of a step in the name of another, which only exists while a command runs.
	watching = ".watching-"

	// watchedFile is the description of the backup in that directory.
	watchedFile = ".certbook-watched"
)

// readBackups reads the descriptions that match a pattern.
func readBackups(ctx context.Context, p engine.Probe, pattern string) (backups []Backup, err error) {
	files, err := p.ReadFiles(ctx, pattern)
	for _, f := range files {
		data, err := wholeContent(ctx, p, f)
		if err != nil {
			return nil, err
		}
		if len(data) == 0 { // The run was killed before it could write the file.
			continue
		}
		var backup Backup
		if err := json.Unmarshal(data, &backup); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Path, err)
		}
		backups = append(backups, backup)
	}
	return backups, err
}

// watchedBackup is a backup whose source is watched during a command.
type watchedBackup struct {
	Backup
	root      string            // the real path of the source
	originals map[string]string // by real path: a copy of each entry as it was before the command
}

// backupOf returns the backup that a step has made, or nil.
func backupOf(ctx context.Context, p engine.Probe, step engine.Attempt) (*watchedBackup, error) {
	i := slices.IndexFunc(step.Changes, func(c engine.Change) bool { return c.Backup != "" && c.Backup == c.Path })
	if i < 0 {
		return nil, nil
	}
	backups, err := readBackups(ctx, p, Pattern(DescriptionOf(step.Changes[i].Backup)))
	if len(backups) == 0 {
		return nil, err
	}
	return &watchedBackup{Backup: backups[0], originals: map[string]string{}}, nil
}

// relative returns the name of an entry within the source and the copy.
func (b *watchedBackup) relative(name string) string {
	return path.Clean("./" + strings.TrimPrefix(name, b.root))
}

// covers reports whether an entry belongs to what was backed up. Certbook's own files never do.
func (b *watchedBackup) covers(name string) bool {
	top, _, _ := strings.Cut(b.relative(name), "/")
	isLeftOut := slices.Contains(b.LeaveOut, top) || slices.Contains(b.LeaveOut, Everywhere+path.Base(name))
	return IsWithin(name, b.root) && !isLeftOut && !IsWithin(name, engine.LockDir)
}

// readSource adds the entries of the source to a map, by their real paths.
func (b *watchedBackup) readSource(ctx context.Context, p engine.Probe, entries map[string]Found) error {
	if b.root == "" {
		tree, err := Tree(ctx, p, b.Source, b.LeaveOut)
		b.root = tree["."].Path
		addByPath(entries, tree)
		return err
	}
	tree, err := Tree(ctx, p, b.root, b.LeaveOut)
	if top := tree["."]; err == nil && (top.Path != b.root || top.Kind != Directory) { // The command has replaced the whole directory.
		tree, err = Read(ctx, p, b.root)
	}
	addByPath(entries, tree)
	return err
}

func addByPath(entries, more map[string]Found) {
	for _, entry := range more {
		entries[entry.Path] = entry
	}
}

// saveNewer copies the entries into dir that have changed since the backup. If the command changes one of them too,
// a rollback has to bring back this version, and not that of the backup.
func (b *watchedBackup) saveNewer(ctx context.Context, h engine.Host, command, dir string, entries map[string]Found) error {
	saved, err := Tree(ctx, h, b.Copy, nil)
	if err != nil {
		return err
	}
	var newer []Found
	for name, entry := range entries {
		old := saved[b.relative(name)]
		hasAttributes := entry.Attributes == old.Attributes && name != b.root // The copy lacks those of the source itself.
		if entry.hasContentOf(old.Entry) && hasAttributes {
			b.originals[name] = old.Path
		} else if entry.Kind != Absent && !IsLog(name) {
			newer = append(newer, entry)
		}
	}
	uses, err := InUse(ctx, h, newer)
	if err != nil {
		return err
	}
	var copies []engine.Copy
	for _, entry := range newer {
		if uses[entry.Path] == 0 {
			b.originals[entry.Path] = copyIn(dir, entry.Path, entry.Kind)
			copies = append(copies, engine.Copy{Src: entry.Path, Dst: b.originals[entry.Path]})
		}
	}
	b.Command = command
	description, err := json.Marshal(b.Backup)
	if err != nil {
		return err
	}
	if err := appendTo(ctx, h, dir, watchedFile, string(description)+"\n"); err != nil {
		return err
	}
	return copyAll(ctx, h, copies)
}

// IsLog reports whether a file is a log, which a rollback never takes back to its backup.
func IsLog(name string) bool { return path.Ext(name) == ".log" }

// findOriginal gives a change the copy of its old entry, or marks it as busy, so that no rollback restores it.
// use is that of the entry after the command.
func (b *watchedBackup) findOriginal(d *draft, use Use) {
	d.Name = path.Join(b.Source, b.relative(d.Path))
	wasInUse := d.Old.NeedsCopy() && b.originals[d.Path] == ""
	d.Backup = b.Copy
	d.Busy = wasInUse || use != 0 || IsLog(d.Path)
	if !d.Busy {
		d.original = b.originals[d.Path]
	}
}

// Unwatched returns a finding for each command whose end nobody has seen, if entries differ from the backup that guarded
// them. Anybody may have changed those since, so no rollback restores them. steps is a pattern for the directories of
// steps. The entries in restoring are left out, because a rollback is about to change them.
func Unwatched(ctx context.Context, p engine.Probe, steps string, restoring []string) (findings []engine.Finding, err error) {
	backups, err := readBackups(ctx, p, path.Join(steps+watching+"*", watchedFile))
	for _, backup := range backups {
		names, err := backup.differences(ctx, p)
		if err != nil {
			return nil, err
		}
		if names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(restoring, name) }); len(names) > 0 {
			findings = append(findings, engine.Finding{
				What: display.Message("step %s was cut off, so nobody knows whether it has changed these files, and they stay as they are: %s", backup.Command, Names(names)),
				Cure: display.Message("compare them with the backup in %s", backup.Copy),
			})
		}
	}
	return findings, err
}

// differences returns the paths in the source that are not as in the copy.
func (b Backup) differences(ctx context.Context, p engine.Probe) (names []string, err error) {
	live, err := Tree(ctx, p, b.Source, b.LeaveOut)
	if err != nil {
		return nil, err
	}
	saved, err := Tree(ctx, p, b.Copy, nil)
	all := maps.Clone(live)
	maps.Copy(all, saved)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		old := saved[name].Entry
		if name == "." { // A backup only has the mode and the owner of the directory itself.
			old.Attributes = live[name].Attributes
		}
		if live[name].Entry != old && !IsLog(name) {
			names = append(names, path.Join(b.Source, name))
		}
	}
	return names, err
}

// Names lists paths for a message. It only shortens a list that nobody would read.
func Names(paths []string) string {
	const most = 100
	return display.Names(slices.Sorted(slices.Values(paths)), most)
}
