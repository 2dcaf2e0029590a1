package procedure

import "slices"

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

func (s Step) isSame(other Step) bool { return s.ID == other.ID && s.Action == other.Action }

// Lacks returns those of some earlier files whose gates or hooks the procedure does not have, each with these steps.
func (p Procedure) Lacks(earlier []File) (lacking []File) {
	lacksFile := slices.ContainsFunc(earlier, func(file File) bool { return !p.Has(file) }) // Its variables may turn a step on.
	for _, file := range earlier {
		isNotMissed := func(step Step) bool {
			if present, isWritten := p.find(step); isWritten {
				hasLostSwitch := present.IsOff && (lacksFile || len(without(step.Switches, present.Switches...)) > 0)
				return step.IsOff || !hasLostSwitch
			}
			return step.IsOff || p.hasVersionOf(file)
		}
		if file.Steps = slices.DeleteFunc(slices.Clone(file.Steps), isNotMissed); len(file.Steps) > 0 {
			lacking = append(lacking, file)
		}
	}
	return lacking
}

// Has reports whether the procedure has an earlier file, or other files with all of its steps.
func (p Procedure) Has(earlier File) bool {
	isMissing := func(step Step) bool {
		_, isWritten := p.find(step)
		return !isWritten
	}
	return p.hasVersionOf(earlier) || len(earlier.Steps) > 0 && !slices.ContainsFunc(earlier.Steps, isMissing)
}

// hasVersionOf reports whether the procedure has an earlier file, which may have been edited and moved since.
func (p Procedure) hasVersionOf(earlier File) bool {
	return slices.ContainsFunc(p.Files, func(present File) bool {
		wasMoved := present.Name != "" && present.Name == earlier.Name && !exists(earlier.Path)
		return present.Path == earlier.Path || wasMoved
	})
}

func (p Procedure) find(step Step) (present Step, isWritten bool) {
	for _, file := range p.Files {
		if i := slices.IndexFunc(file.Steps, step.isSame); i >= 0 {
			return file.Steps[i], true
		}
	}
	return Step{}, false
}
