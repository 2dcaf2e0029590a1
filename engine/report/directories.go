package report

import (
	"path"
	"slices"
	"strings"

	"certbook/engine"
)

// directories returns where a plan would change files on some hosts. That includes Certbook's own directory, which
// gets the lock and the old versions. A directory stands for all below it.
func directories(rep *engine.Report, hosts ...string) []string {
	var dirs []string
	for _, host := range hosts {
		for _, step := range rep.Steps[host] {
			if step.Status == engine.StatusPlanned || step.Status == engine.StatusPending {
				dirs = append(dirs, directoriesOf(step)...)
			}
		}
	}
	slices.Sort(dirs)
	dirs = slices.Compact(dirs)
	return slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool {
		return slices.ContainsFunc(dirs, func(outer string) bool { return strings.HasPrefix(dir, outer+"/") })
	})
}

func directoriesOf(step *engine.StepReport) (dirs []string) {
	if step.SavesIn != "" {
		dirs = append(dirs, step.SavesIn, engine.LockDir)
	}
	for _, c := range step.Changes {
		if c.Path == "" {
			continue
		}
		dirs = append(dirs, engine.LockDir)
		if step.Effect == engine.Changes { // A step that prepares a file does not write it yet.
			dirs = append(dirs, path.Dir(c.Path))
		}
		for _, file := range c.Also {
			dirs = append(dirs, path.Dir(file))
		}
	}
	return dirs
}
