package kube

import (
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"unicode"

	"certbook/actions/kube/input"
	"certbook/schema/lazy"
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
	unitFile, exists := l.unitFile(m.Unit)
	if !exists {
		return m, false
	}
	var s service
	s.read(unitFile.Data)
	for _, dropIn := range l.dropInsOfUnit(m.Unit) {
		s.read(dropIn.Data)
	}
	for _, file := range s.files {
		s.readEnvironment(l.data(file))
	}
	m.Path = unitFile.Path
	m.Args = s.args()
	m.environment, m.variables = s.files, s.variables
	m.program, _, _ = strings.Cut(s.start, " ")
	return m, true
}

// unitFile returns the file that systemd reads for a unit. That file hides those in later directories.
func (l Layout) unitFile(unit string) (File, bool) {
	for _, dir := range unitDirs {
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
	for _, dir := range slices.Backward(unitDirs[:]) {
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
			s.start = value // An empty value resets the command.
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

// assignment matches a variable in an environment file. A value in quotes may have several lines.
var assignment = lazy.Regexp(`(?m)^\w+[ \t]*=[ \t]*(?:"[^"]*"$|'[^']*'$|.*)`)

// readEnvironment applies the variables of an environment file.
func (s *service) readEnvironment(data []byte) {
	text := strings.Join(slices.Collect(unitLines(data)), "\n")
	for _, variable := range assignment().FindAllString(text, -1) {
		s.set(variable)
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
	s.variables[strings.TrimSpace(name)] = unquote(strings.TrimSpace(value))
}

// unquote removes one pair of single or double quotes around a value.
func unquote(value string) string {
	if len(value) < 2 {
		return value
	}
	first, last := value[0], value[len(value)-1]
	if isQuote(rune(first)) && first == last {
		return value[1 : len(value)-1]
	}
	return value
}

func isQuote(r rune) bool { return r == '"' || r == '\'' }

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
			isComment := strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";")
			if line == "" || isComment {
				continue
			}
			if !yield(line) {
				return
			}
		}
	}
}

// unitWords splits a line at spaces outside quotes, and removes the quotes.
func unitWords(line string) []string {
	var words []string
	var word strings.Builder
	var quote rune   // the quote that is open, or 0
	var started bool // whether a word has begun; a pair of quotes begins an empty one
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
		case quote == 0 && isQuote(r):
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
