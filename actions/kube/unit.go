package kube

import (
	"os"
	"path"
	"slices"
	"strings"
	"unicode"

	"certbook/actions/kube/input"
)

// unitDirs are the directories of systemd units, in order of precedence.
var unitDirs = [...]string{"/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}

// unitPatterns returns patterns for the files of units called name (a pattern), and their
// drop-ins.
func unitPatterns(name string) []string {
	var list []string
	for _, dir := range unitDirs {
		list = append(list, path.Join(dir, name+".service"), path.Join(dir, name+".service.d/*.conf"))
	}
	return list
}

// unit returns a component that runs as the systemd unit of the same name, with its
// arguments.
func (l Layout) unit(component string) (Manifest, bool) {
	m := Manifest{Component: component, Unit: component + ".service"}
	var s service
	for _, dir := range unitDirs {
		if f, ok := l.File(path.Join(dir, m.Unit)); ok {
			m.Path = f.Path
			s.read(f.Data)
			break
		}
	}
	if m.Path == "" {
		return m, false
	}
	for _, dir := range slices.Backward(unitDirs[:]) {
		for _, f := range l.files {
			if path.Dir(f.Path) == path.Join(dir, m.Unit+".d") && strings.HasSuffix(f.Path, ".conf") {
				s.read(f.Data)
			}
		}
	}
	m.environment = s.files
	for _, file := range s.files {
		f, _ := l.File(file)
		for line := range unitLines(f.Data) {
			s.set(line)
		}
	}
	m.Args, m.variables = s.args(), s.variables
	m.program, _, _ = strings.Cut(s.start, " ")
	return m, true
}

// service has the settings of a systemd service.
type service struct {
	start     string   // ExecStart
	files     []string // EnvironmentFile
	variables map[string]string
	expanded  int // total size of expanded variables
}

// read applies the settings of a unit file or drop-in.
func (s *service) read(data []byte) {
	for line := range unitLines(data) {
		key, value, _ := strings.Cut(line, "=")
		value = strings.TrimSpace(value)
		switch strings.TrimSpace(key) {
		case "ExecStart":
			s.start = value // an empty value resets it
		case "Environment":
			for _, word := range unitWords(value) {
				s.set(word)
			}
		case "EnvironmentFile":
			if file := strings.TrimPrefix(value, "-"); path.IsAbs(file) {
				s.files = append(s.files, path.Clean(file))
			} else if value == "" {
				s.files = nil
			}
		}
	}
}

// set sets a variable, given as NAME=value.
func (s *service) set(assignment string) {
	name, value, ok := strings.Cut(assignment, "=")
	if !ok || len(s.variables) >= maxWords {
		return
	}
	if s.variables == nil {
		s.variables = map[string]string{}
	}
	if value = strings.TrimSpace(value); len(value) > 1 && (value[0] == '"' || value[0] == '\'') && value[len(value)-1] == value[0] {
		value = value[1 : len(value)-1]
	}
	s.variables[strings.TrimSpace(name)] = value
}

// args returns the arguments without the program. Like systemd, it splits a variable into
// words if it is an argument of its own.
func (s *service) args() Args {
	var words []string
	for _, word := range unitWords(s.start) {
		if name, single := strings.CutPrefix(word, "$"); single && !strings.HasPrefix(name, "{") {
			words = append(words, unitWords(s.value(name))...)
		} else {
			words = append(words, os.Expand(word, s.value))
		}
	}
	return commandArgs(words, nil)
}

// value returns the value of a variable, or "" once the total size of expanded variables
// exceeds the limit.
func (s *service) value(name string) string {
	value := s.variables[name]
	if s.expanded += len(value); s.expanded > input.MaxFile {
		return ""
	}
	return value
}

// unitLines returns the lines of a unit or environment file without comments. Continuation
// lines are joined.
func unitLines(data []byte) func(yield func(string) bool) {
	text := strings.ReplaceAll(input.Bounded(data), "\\\n", " ")
	return func(yield func(string) bool) {
		for line := range strings.Lines(text) {
			line = strings.TrimSpace(line)
			if line != "" && line[0] != '#' && line[0] != ';' && !yield(line) {
				return
			}
		}
	}
}

// unitWords splits a line at spaces outside quotes, and removes the quotes.
func unitWords(line string) []string {
	var words []string
	var word strings.Builder
	quote, started := rune(0), false
	end := func() {
		if started && len(words) < maxWords {
			words = append(words, word.String())
		}
		word.Reset()
		started = false
	}
	for _, r := range line {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote, started = r, true
		case quote == 0 && unicode.IsSpace(r):
			end()
		default:
			started = true
			word.WriteRune(r)
		}
	}
	end()
	return words
}
