package counts

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// Line is the result of one run of a scenario.
type Line struct {
	Scenario string // the test, and its setting in parentheses
	Commit   string
	Passed   int
	Ran      int
	Endings  string // how many cases have passed in which way, each after a semicolon
	Marks    string // why the count must not be published, each reason in brackets
}

func (l Line) String() string {
	return fmt.Sprintf("%s at %s: %d of %d passed%s%s", l.Scenario, l.Commit, l.Passed, l.Ran, l.Endings, l.Marks)
}

var linePattern = regexp.MustCompile(`^(Test\S+ \([^()]+\)) at (\S+): (\d+) of (\d+) passed((?:; \d+ [^;\[]*[^;\[ ])*)((?: \[[^\]]+\])*)$`)

// Parse is the reverse of [Line.String]. It reports whether the text is such a line.
func Parse(text string) (Line, bool) {
	match := linePattern.FindStringSubmatch(strings.TrimSpace(text))
	if match == nil {
		return Line{}, false
	}
	passed, errPassed := strconv.Atoi(match[3])
	ran, errRan := strconv.Atoi(match[4])
	line := Line{Scenario: match[1], Commit: match[2], Passed: passed, Ran: ran, Endings: match[5], Marks: match[6]}
	return line, errPassed == nil && errRan == nil
}

var cleanCommit = regexp.MustCompile(`^[0-9a-f]{7,}$`)

// MayBePublished reports whether the line is that of a whole run of a commit, and hides no earlier failure.
func (l Line) MayBePublished() bool { return cleanCommit.MatchString(l.Commit) && l.Marks == "" }

// keep appends the line to a file. If the file says that this scenario has failed with this commit before, the line
// gets a mark, because a case that passes only when it is repeated has failed.
func (l *Line) keep(file string) error {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for row := range strings.Lines(string(text)) {
		earlier, _ := Parse(row)
		isSameRun := earlier.Scenario == l.Scenario && earlier.Commit == l.Commit
		if isSameRun && earlier.Passed < earlier.Ran {
			l.Marks += " [repeated after a failure]"
			break
		}
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, fmt.Appendln(text, l), 0o644)
}

// Commit returns the commit of the checkout that contains a directory, or "unknown". It is followed by -dirty if a file
// is changed or new.
func Commit(ctx context.Context, dir string) string {
	commit, errCommit := exec.CommandContext(ctx, "git", "-C", dir, "rev-parse", "--short=7", "HEAD").Output()
	changes, errChanges := exec.CommandContext(ctx, "git", "-C", dir, "--no-optional-locks", "status", "--porcelain").Output()
	switch {
	case errCommit != nil || errChanges != nil:
		return "unknown"
	case len(changes) > 0:
		return strings.TrimSpace(string(commit)) + "-dirty"
	}
	return strings.TrimSpace(string(commit))
}
