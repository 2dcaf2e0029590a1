// Package procedure remembers how a site changes a cluster: with which playbook, overlays and variables. These are given
// on a command line, so a later command would not know them otherwise.
//
// The status of a cluster stores the [Record]. It only serves advice and warnings. A run never applies a file that its
// own command or inventory does not name.
package procedure

import (
	"cmp"
	"path/filepath"
	"slices"
)

// Settings is the stored form of advice.Settings, which describes the fields. Each can be converted to the other.
type Settings struct {
	Overlays []string `json:"overlays,omitempty"`
	Vars     []string `json:"vars,omitempty"`
	Set      []string `json:"set,omitempty"`
	Exchange string   `json:"exchange,omitempty"`
	Copy     string   `json:"copy,omitempty"`
	Outdated []string `json:"outdated,omitempty"`
}

// Procedure is how a site runs one playbook on a cluster.
type Procedure struct {
	Playbook string `json:"playbook"` // It names a built-in playbook, or the file of one that is no copy.
	Settings
	Inventory string `json:"inventory,omitempty"` // The files are found relative to it.

	IsFinished bool `json:"finished,omitempty"` // The work of its last run is done, so its tickets are used up.
	Waits      bool `json:"waits,omitempty"`    // That run waits for an external CA, so the next one finishes its work.

	Files    []File   `json:"files,omitempty"`     // They include the overlays of the inventory.
	ForGates []string `json:"for_gates,omitempty"` // Gates read these assignments of Set.
	FromLog  bool     `json:"from_log,omitempty"`  // Only the flags are known, and neither Files nor ForGates.
}

// HasProcedure reports whether a built-in playbook changes a cluster in a way that a site customizes for good.
func HasProcedure(builtIn string) bool {
	return !slices.Contains([]string{"", "check", "prune", "rollback"}, builtIn)
}

// HasSteps reports whether the procedure has gates or hooks, or may have some.
func (p Procedure) HasSteps() bool {
	hasSteps := func(f File) bool { return len(f.Steps) > 0 }
	return slices.ContainsFunc(p.Files, hasSteps) || p.FromLog && len(p.Paths()) > 0
}

// OverlaysOfFleet returns those that a fleet has named for the cluster.
func (p Procedure) OverlaysOfFleet() []string {
	return pathsOf(only(p.Files, func(f File) bool { return f.ByFleet }))
}

// Paths returns the files that the settings name.
func (s Settings) Paths() []string {
	return without(slices.Concat([]string{s.Copy}, s.Overlays, s.Vars), "")
}

// IsEmpty reports whether a command with these settings runs a built-in playbook as it is.
func (s Settings) IsEmpty() bool { return len(s.Paths())+len(s.Set) == 0 }

// With returns the settings together with later ones, which win.
func (s Settings) With(later Settings) Settings {
	isGivenAgain := func(assignment string) bool { return hasVariable(later.Set, assignment) }
	return Settings{
		Overlays: mergeFiles(s.Overlays, later.Overlays),
		Vars:     mergeFiles(s.Vars, later.Vars),
		Set:      mergeAssignments(s.Set, later.Set),
		Exchange: cmp.Or(later.Exchange, s.Exchange),
		Copy:     cmp.Or(later.Copy, s.Copy),
		Outdated: append(slices.DeleteFunc(slices.Clone(s.Outdated), isGivenAgain), later.Outdated...),
	}
}

// Without returns the settings without some files and assignments.
func (s Settings) Without(unwanted ...string) Settings {
	s.Overlays = without(s.Overlays, unwanted...)
	s.Vars = without(s.Vars, unwanted...)
	s.Set = without(s.Set, unwanted...)
	s.Outdated = without(s.Outdated, unwanted...)
	if slices.Contains(unwanted, s.Copy) {
		s.Copy = ""
	}
	return s
}

// Within returns the settings with only those files and variables that some others have too.
func (s Settings) Within(others Settings) Settings {
	s.Set = only(s.Set, func(assignment string) bool { return hasVariable(others.Set, assignment) })
	return s.Without(without(s.Paths(), others.Paths()...)...)
}

// Absolute returns the path by which a procedure knows a file.
func Absolute(file string) string {
	absolute, _ := filepath.Abs(file) // It only fails without a working directory.
	return cmp.Or(absolute, file)
}

// hasVariable reports whether some assignments give any value to the variable of another one.
func hasVariable(assignments []string, other string) bool {
	return slices.ContainsFunc(assignments, func(own string) bool { return NameIn(own) == NameIn(other) })
}

// mergeAssignments joins two lists of assignments. The later value of a variable takes the place of the earlier one.
func mergeAssignments(earlier, later []string) []string {
	isGivenAgain := func(assignment string) bool { return hasVariable(later, assignment) }
	return append(slices.DeleteFunc(slices.Clone(earlier), isGivenAgain), later...)
}

// mergeFiles adds to a later list the files that only an earlier one has. The last file wins, so each keeps its place
// behind the one that it has followed.
func mergeFiles(earlier, later []string) []string {
	merged, next := slices.Clone(later), 0
	for _, file := range earlier {
		at := slices.IndexFunc(merged, func(other string) bool { return Absolute(other) == Absolute(file) })
		if at < 0 {
			at, merged = next, slices.Insert(merged, next, file)
		}
		next = max(next, at+1)
	}
	return merged
}
