package judge

import (
	"bytes"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Plan is what Certbook has said that a command would do.
type Plan struct {
	Text   string
	Events []Event
}

const stateDir = "var/lib/certbook/"

// keptByRun matches the directory in which a master keeps the backup, or the replaced files, of a run.
var keptByRun = regexp.MustCompile(`^(?:var/backups/certbook|` + stateDir + `replaced)/[^/]+`)

func isKept(file string) bool { return keptByRun.MatchString(file) }

// isBookkeeping reports whether a file is one of Certbook's own notes, such as its lock, or a scratch file.
func isBookkeeping(file string) bool {
	isNote := strings.HasPrefix(file, stateDir) && !strings.HasPrefix(file, stateDir+"rotation/")
	return isNote || strings.Contains(file, ".certbook")
}

// changedOnDisk returns the files that were created, changed or removed, also those that no component reads.
func changedOnDisk(before, after *snapshot) []place {
	var changed []place
	for at, data := range after.disk {
		if old, existed := before.disk[at]; !existed || !bytes.Equal(data, old) {
			changed = append(changed, at)
		}
	}
	for at := range before.disk {
		if _, exists := after.disk[at]; !exists {
			changed = append(changed, at)
		}
	}
	return changed
}

// announced returns the changes of a master that were named before they were made. A plan may call a step pending, if
// that depends on earlier changes. Such a step, and each step of a command without a plan, names its changes as it begins.
func (c Command) announced(master string) (changes []Change) {
	pending := map[string]bool{}
	if c.Plan != nil {
		for _, e := range c.Plan.Events {
			if e.Host == master {
				changes = append(changes, e.changes()...)
				pending[e.Step] = pending[e.Step] || e.Event == "step-pending"
			}
		}
	}
	for _, e := range c.Progress {
		if e.Host == master && (c.Plan == nil || pending[e.Step]) {
			changes = append(changes, e.changes()...)
		}
	}
	return changes
}

// changes returns the changes of an event, with the directories that it removes.
func (e Event) changes() []Change {
	return append(slices.Clip(e.Changes), Change{Also: e.Removed})
}

// names reports whether a change is about a file. A certificate stands for its key too, a directory for its files, and
// the kubelet's link for the file to which it leads. A star stands for the ID of a key that has yet to be made.
func (c Change) names(file string) bool {
	file = "/" + file
	return slices.ContainsFunc(append([]string{c.Path, c.Subject}, c.Also...), func(name string) bool {
		isKeyOf := strings.HasSuffix(name, ".crt") && file == strings.TrimSuffix(name, ".crt")+".key"
		isInside := strings.HasPrefix(name, "/var/") && strings.HasPrefix(file, name+"/")
		isLinked := name == "/"+kubeletClient && strings.HasPrefix(file, "/"+kubeletDir+"kubelet-client-")
		fitsPattern, _ := path.Match(name, file) // A name that is no pattern can still be the file's.
		return file == name || fitsPattern || isKeyOf || isInside || isLinked
	})
}

// unplannedChanges checks rule 11.
func (j *Judge) unplannedChanges(c Command) (violations []string) {
	announced := map[string][]Change{}
	for _, master := range j.now.masters {
		announced[master] = c.announced(master)
	}
	isNamed := func(at place) bool {
		return slices.ContainsFunc(announced[at.master], func(change Change) bool { return change.names(at.file) })
	}
	for _, at := range changedOnDisk(j.before, j.now) {
		_, existed := j.before.disk[at]
		_, exists := j.now.disk[at]
		switch {
		case isKept(at.file) && (!existed || strings.HasPrefix(path.Base(at.file), ".certbook")):
			// To keep a copy is no change, and neither is a note about the copies.
		case isKept(at.file) && !exists:
			kept := place{at.master, keptByRun.FindString(at.file)}
			violations = append(violations, c.silentRemoval(kept, isNamed(at))...)
		case isBookkeeping(at.file) && !isKept(at.file):
		case !isNamed(at) && !j.isTargetOfLink(at, isNamed):
			violations = append(violations, fmt.Sprintf("rule 11: %s has changed, which the plan did not name", at))
		}
	}
	return violations
}

// isTargetOfLink reports whether a file has changed because a named file is a symbolic link to it.
func (j *Judge) isTargetOfLink(target place, isNamed func(place) bool) bool {
	for link, file := range j.before.links {
		if link.master == target.master && file == target.file && isNamed(link) {
			return true
		}
	}
	return false
}

// silentRemoval returns who has not mentioned that files are gone from what a master has kept of a run.
func (c Command) silentRemoval(kept place, isNamed bool) (violations []string) {
	if !isNamed || c.Plan != nil && !strings.Contains(c.Plan.Text, "remove") {
		violations = append(violations, fmt.Sprintf("rule 11: files in %s are gone, which the plan did not name", kept))
	}
	if !c.wasKilled() && !strings.Contains(c.Text, "removed") {
		violations = append(violations, fmt.Sprintf("rule 11: files in %s are gone, which the summary does not say", kept))
	}
	return violations
}
