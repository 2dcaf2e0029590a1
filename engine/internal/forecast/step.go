// Package forecast adds up what steps would change, before any of them has run. It does no I/O, and knows no action.
//
// The engine checks the steps of a host in their order, and gives each one that has something to do to [Host.Add].
// The forecast then answers what the next step has to know: which files are pending, whether an earlier step may mend
// its error, and from which step on nothing is known. A plan and a run that looks ahead use the same forecast.
package forecast

import (
	"path"
	"strings"
)

// Step is what one step would do on one host.
type Step struct {
	ID string
	Kind

	// Files has what the step's changes write.
	Files []File
	// Companions has the paths that may be written with those, such as the key of a certificate.
	Companions []string
	// HasOtherChanges is set if the step would or might change something that is no file, as a restart does.
	HasOtherChanges bool
	// IsUndecided is set if only the run can tell what the step changes.
	IsUndecided bool
}

// Kind is what the playbook and the action say about a step.
type Kind struct {
	// ChangesHost is set if a rollback has to undo what the step does.
	ChangesHost bool
	// WritesFiles is set unless the step only reads, waits or restarts.
	WritesFiles bool
	// WritesRegularFiles is set if none of its files is a directory.
	WritesRegularFiles bool

	// IsCommand is set if the engine cannot see what the step does, as with run-command.
	IsCommand bool
	// IsProgram is set if the step runs a program that can change any file, as a plug-in does.
	IsProgram bool
	// IsHarmless is set for a command whose document says that it changes nothing that matters.
	IsHarmless bool

	// IsElsewhere is set if the step runs on another machine than its host.
	IsElsewhere bool
}

// mayWriteAnything reports whether the step may write files that it does not name, on any machine.
func (s Step) mayWriteAnything() bool {
	namesAllChanges := !s.IsUndecided && !s.HasOtherChanges
	return !namesAllChanges && (s.WritesFiles || s.IsCommand)
}

// hidesLaterSteps reports whether only the run can tell what the steps after this one find on the host.
func (s Step) hidesLaterSteps() bool {
	runsProgram := s.WritesFiles && (s.IsCommand || s.IsProgram)
	return s.ChangesHost && !s.IsElsewhere && (s.IsUndecided || runsProgram)
}

// File is a file that a step would write.
type File struct {
	Path         string // It is clean.
	OnController bool
	IsDirectory  bool
	Step         string
}

// IsBelow reports whether a file needs another to be a directory.
func (f File) IsBelow(other File) bool {
	return f.OnController == other.OnController && strings.HasPrefix(f.Path, other.Path+"/")
}

// Related reports whether two paths are the same, or one is below the other.
func Related(a, b string) bool {
	if !path.IsAbs(a) || path.Clean(a) == "/" {
		return false
	}
	a, b = path.Clean(a)+"/", path.Clean(b)+"/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}
