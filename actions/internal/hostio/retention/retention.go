// Package retention decides which backups and replaced files of earlier runs a host no longer keeps.
//
// They go when they are too old, or when there are too many newer ones. But a count never removes what a rollback of
// the host's present files needs, and only 'certbook prune' removes what may be the only copy of somebody else's work.
// The files of the last renewal only go by the age that 'certbook prune' or another renewal allows.
// The backups of other hosts in a shared directory neither count nor go.
package retention

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/hostio/backups"
	"certbook/actions/internal/hostio/credentials"
	"certbook/actions/internal/hostio/inrun"
	"certbook/actions/internal/hostio/record"
	"certbook/engine"
)

// Marker is the file that marks the directory of a run as Certbook's.
const Marker = backups.Marker

// Request says where to look for old files.
type Request struct {
	record.Limits
	Parent string // It has a directory for each run.

	// Run is the name of the present run's directory, which counts even if it does not exist yet. It is "" for
	// 'certbook prune'.
	Run string

	// Backup is the name of one backup in the directory of a run. If it is set, the backups of other directories
	// neither count nor go.
	Backup string
}

// Old is what a host no longer keeps.
type Old struct {
	Dirs []string
	// by entry of Dirs: the files of which it may have the only copy of somebody's version
	Foreign    map[string][]string
	LastCopies []credentials.LastCopy // These keys keep their directories out of Dirs.
}

// Find returns the directories to remove. It changes nothing.
func Find(ctx context.Context, p engine.Probe, req Request) (old Old, err error) {
	req.Parent = path.Clean(req.Parent)
	runs, err := readRuns(ctx, p, req)
	if err != nil {
		return old, err
	}
	runs = req.beyondLimits(runs)
	if len(runs) == 0 {
		return old, nil
	}
	needs, err := readNeeds(ctx, p, req.Run)
	if err != nil {
		return old, err
	}
	old.Foreign = map[string][]string{}
	mayRemoveRenewal := req.Run == "" || inrun.Of(p).HasAction("renew-certs")
	for _, run := range runs {
		name := run.name
		if req.Parent == engine.ReplacedDir {
			old.Foreign[run.dir] = needs.foreign[name]
		}
		isNeeded := needs.runs[name] && !req.IsTooOld(run.age)
		if needs.renewals[name] {
			isNeeded = !mayRemoveRenewal || !req.IsTooOld(run.age)
		}
		isLeftToPrune := len(old.Foreign[run.dir]) > 0 && req.Run != ""
		if !isNeeded && !isLeftToPrune {
			old.Dirs = append(old.Dirs, run.surplusDirs()...)
		}
	}
	old.Dirs, old.LastCopies, err = credentials.Prunable(ctx, p, old.Dirs)
	return old, err
}

// runDir is the directory of an earlier run.
type runDir struct {
	dir     string
	name    string // that of the run
	age     time.Duration
	backups []string // the names of the complete backups in it
	surplus []string // those of them that are beyond the limits
}

// readRuns returns the marked directories, except those of the present run and of other hosts. Their names sort by time.
func readRuns(ctx context.Context, p engine.Probe, req Request) (runs []runDir, _ error) {
	eachRun := record.Pattern(req.Parent) + "/*/"
	patterns := []string{eachRun + Marker}
	if req.Parent != engine.ReplacedDir {
		patterns = append(patterns, eachRun+"*/")
	}
	files, err := p.ReadFiles(ctx, patterns...)
	if err != nil {
		return nil, err
	}
	marks, err := backups.MarksAmong(ctx, p, files)
	if err != nil {
		return nil, err
	}
	names := map[string]string{} // of the runs, by directory
	for _, mark := range marks {
		if !mark.IsForeign {
			names[mark.Dir] = mark.Run
		}
	}
	marked, copies := map[string]time.Time{}, map[string][]string{} // by directory
	var now time.Time
	for _, f := range files {
		name, isBackup := strings.CutSuffix(f.Path, "/")
		switch dir := path.Dir(name); {
		case path.Dir(dir) != req.Parent:
		case isBackup:
			copies[dir] = append(copies[dir], path.Base(name))
		case names[dir] == "":
		case names[dir] != req.Run:
			marked[dir] = f.ModTime
		case req.Parent == engine.ReplacedDir:
			// The present run has made this marker, so it tells the host's time without another query. The marker of
			// a backup may be old, because the user can name its directory.
			now = f.ModTime
		}
	}
	if len(marked) == 0 {
		return nil, nil
	}
	if now.IsZero() {
		now, err = p.Now(ctx)
	}
	for _, dir := range slices.Sorted(maps.Keys(marked)) {
		runs = append(runs, runDir{dir: dir, name: names[dir], age: now.Sub(marked[dir]), backups: copies[dir]})
	}
	slices.SortStableFunc(runs, func(a, b runDir) int { return strings.Compare(a.name, b.name) })
	return runs, err
}

// beyondLimits returns the runs of which something is too old or too many. A backup only counts among those with its
// name. A directory without a complete backup pushes none out, but all newer directories push it out.
func (req Request) beyondLimits(runs []runDir) (beyond []runDir) {
	present := 0
	if req.Run != "" {
		present = 1
	}
	newer := map[string]int{} // by the name of a backup
	for i, run := range slices.Backward(runs) {
		for _, name := range run.backups {
			isMeant := req.Backup == "" || req.Backup == name
			if isMeant && req.IsBeyond(present+newer[name], run.age) {
				run.surplus = append(run.surplus, name)
			}
			newer[name]++
		}
		isSurplusItself := len(run.backups) == 0 && req.IsBeyond(present+len(runs)-1-i, run.age)
		if isSurplusItself || len(run.surplus) > 0 {
			beyond = append(beyond, run)
		}
	}
	slices.Reverse(beyond)
	return beyond
}

// surplusDirs returns the surplus backups, or the whole directory if no backup stays in it.
func (r runDir) surplusDirs() (dirs []string) {
	if len(r.surplus) == len(r.backups) {
		return []string{r.dir}
	}
	for _, name := range r.surplus {
		dirs = append(dirs, path.Join(r.dir, name))
	}
	return dirs
}
