package procedure

import (
	"slices"
	"strings"
)

// File is an overlay of the site, or its copy of a built-in playbook.
type File struct {
	Path      string `json:"path"`
	Name      string `json:"name"`                // The document gives itself this name.
	Inventory string `json:"inventory,omitempty"` // This inventory names the file. It is "" if a command or a fleet does.
	ByFleet   bool   `json:"by_fleet,omitempty"`  // A fleet names the file for the cluster.
	Steps     []Step `json:"steps,omitempty"`     // These are the site's gates and hooks.
}

// Step is a gate or a hook of the site.
type Step struct {
	ID     string `json:"id"`
	Action string `json:"action"`
	At     string `json:"at,omitempty"` // It is the hook point, if the step is at one and so fits every playbook.

	IsOff    bool     `json:"off,omitempty"`      // It is disabled, or its condition is false on every host.
	Switches []string `json:"switches,omitempty"` // Its condition reads these variables of --set and --vars.
}

func (s Step) isOff() bool { return s.IsOff }

// Describe names the steps of some files, as in "window, smoke (/srv/site.yaml)".
func Describe(files []File) string {
	return strings.Join(mapped(files, func(file File) string {
		return strings.Join(mapped(file.Steps, func(step Step) string { return step.ID }), ", ") + " (" + file.Path + ")"
	}), "; ")
}

func pathsOf(files []File) []string { return mapped(files, func(f File) string { return f.Path }) }

// Lacking returns the gates and hooks that the runs behind a procedure have had, and that it does not have, by file.
func (r Record) Lacking(present Procedure, disk Disk) (lacking []File) {
	for _, earlier := range slices.Backward(r.Behind(present.Playbook)) {
		isLacked := func(file File) bool { return !present.hasVersionOf(file, disk) }
		lacksFile := slices.ContainsFunc(earlier.Files, isLacked) // Its variables may turn a step on.
		for _, file := range earlier.Files {
			file.Steps = only(file.Steps, func(step Step) bool {
				if same, isWritten := present.find(step.ID, file, disk); isWritten {
					return same.IsOff && (lacksFile || len(without(step.Switches, same.Switches...)) > 0)
				}
				return isLacked(file)
			})
			file.Steps = except(file.Steps, Step.isOff)
			if present.Playbook == "rollback" { // It skips the hooks before a change, and takes the cleanup from its run.
				file.Steps = only(file.Steps, func(step Step) bool { return strings.HasPrefix(step.At, "after_") })
			}
			if len(file.Steps) > 0 && !slices.Contains(pathsOf(lacking), file.Path) {
				lacking = append(lacking, file)
			}
		}
	}
	return lacking
}

// hasVersionOf reports whether the procedure has an earlier file, which may have been edited and moved since.
func (p Procedure) hasVersionOf(earlier File, disk Disk) bool {
	return slices.ContainsFunc(p.Files, func(present File) bool {
		wasMoved := present.Name == earlier.Name && disk.lacks(earlier.Path)
		return present.Path == earlier.Path || wasMoved
	})
}

// find returns the step of the procedure that stands for one of an earlier file. While that file has the step, the
// same id is not enough: both have to do the same.
func (p Procedure) find(id string, earlier File, disk Disk) (present Step, isWritten bool) {
	wanted := disk.document(earlier.Path).definitionOf(id)
	for _, file := range p.Files {
		if i := slices.IndexFunc(file.Steps, func(step Step) bool { return step.ID == id }); i >= 0 {
			return file.Steps[i], wanted == "" || wanted == disk.document(file.Path).definitionOf(id)
		}
	}
	return Step{}, false
}

// Restoring returns what was typed without the files that stand in the way of some that it lacks.
func (s Settings) Restoring(lacking []File, disk Disk) Settings {
	wanted := disk.documents(without(pathsOf(lacking), s.Paths()...))
	isInTheWay := func(file string) bool { return slices.ContainsFunc(wanted, disk.document(file).clashesWith) }
	return s.Without(only(s.Paths(), isInTheWay)...)
}
