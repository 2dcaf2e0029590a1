package restart

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/engine"
)

// mv, cp -p and ln -s give a path other content, but leave it an old modification time (mtime). They only show in the
// time of the last status change (ctime) of the file, or of a link or directory that leads to it.

// pathEntry is a file, or one of the links and directories that lead to it.
type pathEntry struct {
	isDir             bool
	modified, changed time.Time
	parentModified    time.Time
}

// oneCall is how far apart the times can be that a single system call sets.
const oneCall = 20 * time.Millisecond

// wasPutInPlace reports whether the entry was certainly created or renamed at its ctime. That modifies its directory
// at the same moment, whereas chmod, chown and a hard link from elsewhere do not.
func (e pathEntry) wasPutInPlace() bool {
	return e.mayBeReplaced() && e.parentModified.Sub(e.changed).Abs() < oneCall
}

// mayBeReplaced reports whether the entry may have been replaced at its ctime. That holds for any file, because
// cp -p over a file leaves the same times as chmod.
func (e pathEntry) mayBeReplaced() bool {
	if !e.isDir {
		return true
	}
	onlyGotNewEntries := e.changed.Equal(e.modified)
	return !onlyGotNewEntries && e.parentModified.After(e.changed.Add(-oneCall))
}

// readPathEntries returns the entries that lead to each of some files.
func readPathEntries(ctx context.Context, p engine.Probe, files []engine.File) ([][]pathEntry, error) {
	args := []string{p.Path("/")}
	for _, f := range files {
		args = append(args, p.Path(f.Path))
	}
	out, err := p.Query(ctx, engine.Script("look for moved files", pathTimesScript, args...))
	if err != nil {
		return nil, err
	}
	answers := strings.Split(string(out.Stdout), "\x00")
	if len(answers) != len(files)+1 {
		return nil, fmt.Errorf("stat has answered for %d of %d files", len(answers)-1, len(files))
	}
	entries := make([][]pathEntry, len(files))
	for i := range files {
		for pair := range slices.Chunk(slices.Collect(strings.Lines(answers[i])), 2) {
			entry := parsePathEntry(pair[0])
			entry.parentModified = parsePathEntry(pair[len(pair)-1]).modified
			entries[i] = append(entries[i], entry)
		}
	}
	return entries, nil
}

// parsePathEntry reads a line of path-times.sh.
func parsePathEntry(line string) pathEntry {
	const directoryType = "4" // It is the first digit of S_IFDIR.
	mode, times, _ := strings.Cut(strings.TrimSpace(line), ",")
	modified, changed, _ := strings.Cut(times, ",")
	return pathEntry{
		isDir:    strings.HasPrefix(mode, directoryType),
		modified: parseStatTime(modified),
		changed:  parseStatTime(changed),
	}
}

// parseStatTime reads a time in UTC, which an old busybox prints without its zone.
func parseStatTime(text string) time.Time {
	parsed, _ := time.Parse(time.DateTime, strings.TrimSuffix(text, " +0000")) // A year beyond 9999 counts as zero.
	return parsed
}
