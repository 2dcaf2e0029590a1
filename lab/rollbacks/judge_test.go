//go:build full

package rollbacks

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// judge follows who changes what, and then says whether a rollback was right.
type judge struct {
	first, atFirstPause, latest snapshot

	expected map[string]entry // the first tree, with the changes of the second writer
	byRun    map[string]entry // what the run has changed, as it was before that
	byWriter map[string]bool
	written  map[string]entry // the last content that the second writer has put at each path

	conflicts map[string]bool // The second writer has changed these after the run.
	cutOff    map[string]bool // A command has changed these, and was killed.
	prepared  []string        // The run was about to replace these when it was killed.

	// The second writer has changed these prepared files after the kill. Nothing on the host tells any more whether the
	// run had replaced them first, so a rollback may take them for conflicts, and restore these versions.
	doubtful map[string]entry
}

func newJudge(first snapshot) *judge {
	return &judge{
		first: first, latest: first, expected: maps.Clone(first.entries), written: map[string]entry{},
		byRun: map[string]entry{}, byWriter: map[string]bool{}, conflicts: map[string]bool{}, cutOff: map[string]bool{},
		doubtful: map[string]entry{},
	}
}

// sawRun takes all changes since the last snapshot for those of the run.
func (j *judge) sawRun(now snapshot, commandWasCutOff bool) {
	if j.atFirstPause.entries == nil {
		j.atFirstPause = now
	}
	for _, name := range differing(j.latest.entries, now.entries) {
		if _, isKnown := j.byRun[name]; !isKnown {
			j.byRun[name] = j.latest.entries[name]
		}
		j.cutOff[name] = j.cutOff[name] || commandWasCutOff
	}
	j.latest = now
}

var temporaryDirectory = regexp.MustCompile(`/\.certbook\.\w+/`)

// sawKill notes the files whose new versions wait in a temporary directory at the moment of a kill.
func (j *judge) sawKill(now snapshot) {
	for name := range now.entries {
		if dest := temporaryDirectory.ReplaceAllString(name, "/"); dest != name {
			j.prepared = append(j.prepared, dest)
		}
	}
}

// sawWriter takes all changes since the last snapshot for those of the second writer.
func (j *judge) sawWriter(now snapshot) {
	for _, name := range differing(j.latest.entries, now.entries) {
		old, wasChangedByRun := j.byRun[name]
		if wasChangedByRun && old == j.latest.entries[name] && !j.conflicts[name] { // The run has changed it back by itself.
			delete(j.byRun, name)
			wasChangedByRun = false
		}
		j.conflicts[name] = wasChangedByRun
		if _, isKnown := j.doubtful[name]; !isKnown && slices.Contains(j.prepared, name) {
			j.doubtful[name] = j.latest.entries[name]
		}
		j.byWriter[name] = true
		if now.entries[name].Content != j.latest.entries[name].Content {
			j.written[name] = now.entries[name]
		}
		j.expected[name] = now.entries[name]
	}
	j.latest = now
}

// verdict checks the tree after the rollback. said is what Certbook has printed about exceptions, and everywhere has all
// files of the host and the controller. It returns how many exceptions there were.
func (j *judge) verdict(t *testing.T, end, everywhere snapshot, said string) (exceptions int) {
	t.Helper()
	isNamed := func(name string) bool {
		return regexp.MustCompile(regexp.QuoteMeta(name) + `([\s,;:]|$)`).MatchString(said)
	}
	claimsSuccess := strings.Contains(said, "all changes were rolled back") ||
		strings.Contains(said, "try again: certbook run")

	for _, name := range differing(j.expected, end.entries) {
		exceptions++
		old, isDoubtful := j.doubtful[name]
		isRestoredInDoubt := isDoubtful && end.entries[name] == old
		if !isRestoredInDoubt && !j.mayBeException(name) {
			assert.Equal(t, j.expected[name], end.entries[name], "%s is wrong, although nothing is in the way", name)
		}
		assert.True(t, isNamed(name), "%s is %+v, not %+v, and is not named", name, end.entries[name], j.expected[name])
	}
	for name, hasConflict := range j.conflicts {
		old, theirs := j.byRun[name], j.expected[name]
		if !hasConflict || old.Content == theirs.Content {
			continue
		}
		exceptions++
		assert.True(t, isNamed(name), "the conflict in %s is not named", name)
		assert.True(t, everywhere.hasContent(old), "the old version of %s is lost", name)
		if strings.Contains(theirs.Content, writersMark) {
			assert.True(t, everywhere.hasContent(theirs), "the second writer's version of %s is lost", name)
		}
		if end.entries[name].Content != old.Content {
			assert.False(t, claimsSuccess, "%s is not as before the run", name)
		}
	}
	for name, inode := range j.first.inodes {
		for other, otherInode := range j.first.inodes {
			isParted := inode == otherInode && end.inodes[name] != end.inodes[other]
			if isParted && !j.byWriter[name] && !j.byWriter[other] {
				assert.True(t, isNamed(name) || isNamed(other), "%s and %s are no hard links any more", name, other)
			}
		}
	}
	return exceptions
}

// mayBeException reports whether a rollback can have a reason not to give an entry its expected state. Otherwise it is
// no excuse to name the entry.
func (j *judge) mayBeException(name string) bool {
	if _, isRuns := j.byRun[name]; !isRuns {
		return false
	}
	if name == leftOutKey || name == renamedKey {
		return true
	}
	for other := range j.byWriter {
		if strings.HasPrefix(other, name+"/") {
			return true
		}
	}
	isInTheWay := func(other string) bool {
		isRelated := strings.HasPrefix(name+"/", other+"/") || strings.HasPrefix(other, name+"/")
		return isRelated && (j.conflicts[other] || j.cutOff[other])
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(j.byRun)), isInTheWay)
}

// hasObstacle reports whether anything has happened for which a rollback may ask for --force.
func (j *judge) hasObstacle() bool {
	return len(j.doubtful) > 0 ||
		slices.Contains(slices.Collect(maps.Values(j.conflicts)), true) ||
		slices.Contains(slices.Collect(maps.Values(j.cutOff)), true)
}

// hasChangeInPlace reports whether an entry of the host is still as the run has made it.
func (j *judge) hasChangeInPlace() bool {
	return slices.ContainsFunc(differing(j.first.entries, j.latest.entries), func(name string) bool {
		return !j.byWriter[name] && !strings.HasPrefix(name, fetched)
	})
}

// nothingIsLost checks what must hold after every command.
func (j *judge) nothingIsLost(t *testing.T, now, everywhere snapshot) {
	t.Helper()
	for name, theirs := range j.written {
		assert.True(t, everywhere.hasContent(theirs), "what the second writer has last written to %s is lost", name)
	}
	assert.True(t, now.hasContent(j.first.entries[leftOutKey]),
		"the key that the backup leaves out has no name any more")
}

// resumedAs checks the tree after a resume that has succeeded.
func (j *judge) resumedAs(t *testing.T, uninterrupted, end map[string]entry) {
	t.Helper()
	for _, name := range differing(uninterrupted, end) {
		if !j.byWriter[name] {
			assert.Equal(t, uninterrupted[name], end[name], "%s is not as after the uninterrupted run", name)
		}
	}
}
