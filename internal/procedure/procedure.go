// Package procedure remembers how a site changes a cluster: with which playbook, overlays and variables. These are given
// on a command line, so a later command would not know them otherwise.
//
// The status of a cluster stores the [Record]. It only serves advice and warnings. A run never applies a file that its
// own command or inventory does not name.
package procedure

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"certbook/internal/setflag"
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

// Adding returns the procedure with all that a later one has.
func (p Procedure) Adding(later Procedure) Procedure {
	files, lacking := slices.Clone(later.Files), later.Lacks(p.Files)
	for _, file := range p.Files {
		isSameFile := func(other File) bool { return other.Path == file.Path }
		switch {
		case slices.ContainsFunc(lacking, isSameFile) || !later.Has(file):
			files = slices.DeleteFunc(files, isSameFile)
			files = append(files, file)
		case !slices.Contains(later.Paths(), file.Path):
			p.Settings = p.Without(file.Path)
		}
	}
	p.Settings, p.Files = p.With(later.Settings), files
	p.ForGates = mergeAssignments(p.ForGates, later.ForGates)
	return p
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

// Reviewed returns the settings with all that cannot be repeated any more in Outdated: the files that are gone, and the
// variables whose values were not stored.
func (s Settings) Reviewed() Settings {
	isUsable := func(assignment string) bool {
		return !slices.Contains(s.Outdated, assignment) && !setflag.IsRedacted(assignment)
	}
	s.Outdated = slices.Concat(s.Gone(), slices.DeleteFunc(slices.Clone(s.Set), isUsable))
	return s
}

// For returns the settings as they are advised for a playbook. Nothing may hold up a recovery, so its command is always
// shown, without the files that are gone.
func (s Settings) For(playbook string) Settings {
	if playbook != "recover" {
		return s.Reviewed()
	}
	s.Outdated = nil
	if gone := s.Gone(); len(gone) > 0 {
		return s.Without(append(gone, s.Set...)...) // Those files may have declared the variables.
	}
	return s
}

// Gone returns the files that no longer exist.
func (s Settings) Gone() []string { return slices.DeleteFunc(s.Paths(), exists) }

// Without returns the settings without some files and assignments.
func (s Settings) Without(unwanted ...string) Settings {
	s.Overlays = without(s.Overlays, unwanted...)
	s.Vars = without(s.Vars, unwanted...)
	s.Set = without(s.Set, unwanted...)
	if slices.Contains(unwanted, s.Copy) {
		s.Copy = ""
	}
	return s
}

// NameIn returns the name of the variable in NAME=VALUE.
func NameIn(assignment string) string {
	name, _, _ := strings.Cut(assignment, "=")
	return name
}

// Absolute returns the path by which a procedure knows a file.
func Absolute(file string) string {
	absolute, _ := filepath.Abs(file) // It only fails without a working directory.
	return cmp.Or(absolute, file)
}

// exists reports whether a later command can read a file. That is not so for a pipe, such as /dev/stdin.
func exists(file string) bool {
	info, err := os.Stat(file)
	return os.IsPermission(err) || err == nil && info.Mode().IsRegular()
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

// without returns a new list that lacks some items.
func without(list []string, unwanted ...string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(item string) bool { return slices.Contains(unwanted, item) })
}
