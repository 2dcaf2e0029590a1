package engine

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"certbook/schema/display"
)

// This file lets a plan fail if a step could not write its files.

// plannedFile is what a step of a plan would write.
type plannedFile struct {
	path, step   string
	onController bool
}

// filesOf returns what the step would write to make some changes.
func (s *stepRun) filesOf(changes []Change) (files []plannedFile) {
	for _, c := range changes {
		if name := cmp.Or(c.Controller, c.Path); name != "" {
			files = append(files, plannedFile{path.Clean(name), s.step.ID, c.Controller != ""})
		}
	}
	return files
}

// isBelow reports whether a file needs another to be a directory.
func (f plannedFile) isBelow(other plannedFile) bool {
	return f.onController == other.onController && strings.HasPrefix(f.path, other.path+"/")
}

// isBelowFile reports whether a path of the host cannot exist, because an earlier step writes a file above it.
func (s *stepRun) isBelowFile(name string) bool {
	return s.step.On == "" && slices.ContainsFunc(s.h.regularFiles, plannedFile{path: name}.isBelow)
}

// rehearseFiles returns the error that a run is certain to have when it writes the files of some changes, or nil.
func (s *stepRun) rehearseFiles(ctx context.Context, action Action, changes []Change) error {
	if descriptionOf(action).IsOptional {
		return nil
	}
	writesRegularFiles := s.step.spec.CheckFiles != nil
	for _, file := range s.filesOf(changes) {
		for _, earlier := range s.h.regularFiles {
			switch {
			case file.isBelow(earlier):
				return display.Errorf("cannot write %s, because %s will be a file after step %s; choose another path",
					file.path, earlier.path, earlier.step)
			case writesRegularFiles && earlier.isBelow(file):
				return display.Errorf(
					"cannot write %s, because it will be a directory after step %s; choose another path",
					file.path, earlier.step)
			}
		}
	}
	if !writesRegularFiles {
		return nil
	}
	if err := s.step.spec.CheckFiles(ctx, s.readOnly(s.recorder()), changes); s.isCertain(err) {
		return err
	}
	return nil
}
