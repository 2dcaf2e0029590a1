// Package unitfile parses the unit files and environment files of systemd services.
package unitfile

import (
	"os"
	"path"
	"slices"
	"strings"
	"unicode"

	"certbook/actions/kube/input"
	"certbook/schema/lazy"
)

// Dirs are the directories of systemd units, in order of precedence.
var Dirs = [...]string{
	"/etc/systemd/system", "/run/systemd/system",
	"/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system",
}

// MaxWords is the maximum number of arguments; the rest of a command line is ignored.
const MaxWords = 4096

// Service has the settings of a systemd service.
type Service struct {
	Start            string   // ExecStart
	StartPre         []string // ExecStartPre
	EnvironmentFiles []EnvironmentFile
	Variables        map[string]string
	WorkingDirectory string
	User             string
	MountPoints      []string // Below these paths, the service sees other files than the host does.

	expanded int // total size of expanded variables
}

// EnvironmentFile is a file with variables for a service.
type EnvironmentFile struct {
	Path       string
	IsOptional bool // The service also starts without it.
}

// Read applies the settings of a unit file or drop-in.
func (s *Service) Read(data []byte) {
	for line := range Lines(data) {
		key, value, _ := strings.Cut(line, "=")
		value = strings.TrimSpace(value)
		switch strings.TrimSpace(key) {
		case "ExecStart":
			s.Start = value // An empty value resets the command.
		case "Environment":
			for _, word := range Words(value) {
				s.set(word)
			}
		case "EnvironmentFile":
			if file, isOptional := strings.CutPrefix(value, "-"); path.IsAbs(file) {
				s.EnvironmentFiles = append(s.EnvironmentFiles, EnvironmentFile{path.Clean(file), isOptional})
			} else if value == "" {
				s.EnvironmentFiles = nil
			}
		case "ExecStartPre":
			s.StartPre = append(s.StartPre, value)
			if value == "" {
				s.StartPre = nil
			}
		case "WorkingDirectory":
			s.WorkingDirectory = value
		case "User":
			s.User = value
		case "RootDirectory", "RootImage":
			s.MountPoints = append(s.MountPoints, "/")
		case "BindPaths", "BindReadOnlyPaths":
			for _, mount := range Words(value) { // Each is SOURCE, SOURCE:DESTINATION or SOURCE:DESTINATION:OPTIONS.
				if parts := strings.Split(mount, ":"); len(parts) > 1 {
					s.MountPoints = append(s.MountPoints, parts[1])
				}
			}
		}
	}
}

// assignment matches a variable in an environment file. A value in quotes may have several lines.
var assignment = lazy.Regexp(`(?m)^\w+[ \t]*=[ \t]*(?:"[^"]*"$|'[^']*'$|.*)`)

// ReadEnvironment applies the variables of an environment file.
func (s *Service) ReadEnvironment(data []byte) {
	text := strings.Join(slices.Collect(Lines(data)), "\n")
	for _, variable := range assignment().FindAllString(text, -1) {
		s.set(variable)
	}
}

// set sets a variable, given as NAME=value.
func (s *Service) set(assignment string) {
	name, value, ok := strings.Cut(assignment, "=")
	if !ok || len(s.Variables) >= MaxWords {
		return
	}
	if s.Variables == nil {
		s.Variables = map[string]string{}
	}
	s.Variables[strings.TrimSpace(name)] = unquote(strings.TrimSpace(value))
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

// Command returns the program and its arguments. Like systemd, it splits a variable into
// words if it is an argument of its own.
func (s *Service) Command() []string {
	var words []string
	for _, word := range Words(s.Start) {
		if name, single := strings.CutPrefix(word, "$"); single && !strings.HasPrefix(name, "{") {
			words = append(words, Words(s.value(name))...)
		} else {
			words = append(words, os.Expand(word, s.value))
		}
	}
	return words
}

// value returns the value of a variable, or "" once the total size of expanded variables
// exceeds the limit.
func (s *Service) value(name string) string {
	value := s.Variables[name]
	if s.expanded += len(value); s.expanded > input.MaxFile {
		return ""
	}
	return value
}

// Lines returns the lines of a unit or environment file without comments. Continuation
// lines are joined.
func Lines(data []byte) func(yield func(string) bool) {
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

// Words splits a line at spaces outside quotes, and removes the quotes.
func Words(line string) []string {
	var words []string
	var word strings.Builder
	var quote rune   // the quote that is open, or 0
	var started bool // whether a word has begun; a pair of quotes begins an empty one
	end := func() {
		if started && len(words) < MaxWords {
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
