// Package unitfile parses the unit files and environment files of systemd services.
package unitfile

import (
	"iter"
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

	expanded   int      // total size of expanded variables
	specifiers []string // such as %H, from the command and the variables of the unit files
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
			s.Start = s.withPercentSigns(value) // An empty value resets the command.
		case "Environment":
			for _, word := range Words(s.withPercentSigns(value)) {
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

// specifier matches what systemd replaces in a unit file, but not in an environment file. Before any other character,
// a percent sign stands for itself.
var specifier = lazy.Regexp(`%[%A-Za-z0-9]`)

// withPercentSigns replaces each %% in a setting by a percent sign, and notes the specifiers.
func (s *Service) withPercentSigns(value string) string {
	return specifier().ReplaceAllStringFunc(value, func(found string) string {
		if found == "%%" {
			return "%"
		}
		if !slices.Contains(s.specifiers, found) {
			s.specifiers = append(s.specifiers, found)
		}
		return found
	})
}

// IsLiteral reports whether systemd passes these words of the command as they are. It replaces specifiers and escapes,
// which this package leaves alone.
func (s *Service) IsLiteral(words []string) bool {
	line := strings.Join(words, " ")
	isInLine := func(text string) bool { return strings.Contains(line, text) }
	return !isInLine(`\`) && !slices.ContainsFunc(s.specifiers, isInLine)
}

// ReadEnvironment applies the variables of an environment file.
func (s *Service) ReadEnvironment(data []byte) {
	for assignment := range Assignments(data) {
		s.set(assignment)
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
	s.Variables[strings.TrimSpace(name)] = value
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

// Lines returns the lines of a unit file without comments. A backslash at the end of a line stands for a space, and
// joins that line with the next one that is no comment.
func Lines(data []byte) iter.Seq[string] {
	text := comment().ReplaceAllString(strings.ReplaceAll(input.Bounded(data), "\r\n", "\n"), "")
	return strings.Lines(strings.NewReplacer(`\\`, `\\`, "\\\n", " ").Replace(text))
}

var comment = lazy.Regexp(`(?m)^[ \t]*[#;].*\n?`)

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
