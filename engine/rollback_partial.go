package engine

import (
	"cmp"
	"slices"
)

// A revert may restore only some files of its step. The log names those, and reports leave out their changes.

// undoneDespite returns a change for each file that the error of a Revert names as restored.
func undoneDespite(err error) (undone []Change) {
	switch err := err.(type) { //nolint:errorlint // Every branch of a joined error must be looked at.
	case interface{ Restored() []string }:
		for _, name := range err.Restored() {
			undone = append(undone, Change{Subject: name, Path: name})
		}
	case interface{ Unwrap() []error }:
		for _, one := range err.Unwrap() {
			undone = append(undone, undoneDespite(one)...)
		}
	case interface{ Unwrap() error }:
		return undoneDespite(err.Unwrap())
	}
	return undone
}

// stillInPlace returns the changes of a step whose files are not among the undone ones. A change without a path has
// that of the intended change with the same subject.
func stillInPlace(changes, intended, undone []Change) []Change {
	if len(undone) == 0 {
		return changes
	}
	isRestored := map[string]bool{}
	for _, c := range undone {
		isRestored[c.Path] = true
	}
	pathOf := map[string]string{}
	for _, c := range intended {
		pathOf[c.Subject] = c.Path
	}
	return slices.DeleteFunc(slices.Clone(changes), func(c Change) bool {
		return isRestored[cmp.Or(c.Path, pathOf[c.Subject], c.Subject)]
	})
}

// dropUndone leaves only those changes in the report that are still in place.
func (s *StepReport) dropUndone(undone []Change) {
	s.Done = stillInPlace(s.Done, s.Changes, undone)
	s.Changes = stillInPlace(s.Changes, nil, undone)
}
