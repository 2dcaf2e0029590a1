package kube

import (
	"maps"
	"path"
	"slices"
	"strings"

	"certbook/actions/internal/model/unitfile"
)

// unitPatterns returns patterns for the files of units called name (a pattern), and their
// drop-ins.
func unitPatterns(name string) []string {
	var list []string
	for _, dir := range unitfile.Dirs {
		list = append(list, path.Join(dir, name+".service"), path.Join(dir, name+".service.d/*.conf"))
	}
	return list
}

// unit returns a component that runs as the systemd unit of the same name, with its
// arguments.
func (l Layout) unit(component string) (Manifest, bool) {
	m := Manifest{Component: component, Unit: component + ".service"}
	unitFile, exists := l.unitFile(m.Unit)
	if !exists {
		return m, false
	}
	var s unitfile.Service
	s.Read(unitFile.Data)
	for _, dropIn := range l.dropInsOfUnit(m.Unit) {
		s.Read(dropIn.Data)
	}
	for _, file := range s.EnvironmentFiles {
		s.ReadEnvironment(l.data(file.Path))
		m.environment = append(m.environment, file.Path)
	}
	m.Path = unitFile.Path
	m.Args = commandArgs(s.Command(), nil)
	m.variables = s.Variables
	m.program, _, _ = strings.Cut(s.Start, " ")
	return m, true
}

// unitFile returns the file that systemd reads for a unit. That file hides those in later directories.
func (l Layout) unitFile(unit string) (File, bool) {
	for _, dir := range unitfile.Dirs {
		if f, exists := l.File(path.Join(dir, unit)); exists {
			return f, true
		}
	}
	return File{}, false
}

// dropInsOfUnit returns the drop-ins of a unit in the order of their names, whatever their directories are. One hides
// those with the same name in later directories.
func (l Layout) dropInsOfUnit(unit string) (files []File) {
	byName := map[string]File{}
	for _, dir := range slices.Backward(unitfile.Dirs[:]) {
		dropInDir := path.Join(dir, unit+".d")
		for _, f := range l.files {
			if path.Dir(f.Path) == dropInDir && strings.HasSuffix(f.Path, ".conf") {
				byName[path.Base(f.Path)] = f
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		files = append(files, byName[name])
	}
	return files
}
