package rules_test

import (
	"go/build"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"certbook/engine/release"

	"github.com/stretchr/testify/require"
)

// wordsOfLines returns the words of each line that is neither empty nor a comment.
func wordsOfLines(text []byte) (lines [][]string) {
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 0 && !strings.HasPrefix(line, "#") {
			lines = append(lines, words)
		}
	}
	return lines
}

func contentOf(t *testing.T, file string) []byte {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return text
}

func printedBy(t *testing.T, script ...string) [][]string {
	cmd := exec.CommandContext(t.Context(), "sh", script...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	require.NoError(t, err)
	return wordsOfLines(out)
}

// otherSuites has the build tags that have a command of their own in the Makefile, by the directories in which it uses them.
var otherSuites = map[string][]string{
	"cmd/certbook-fleet": {"e2e", "bench"},
	"cmd/dist":           {"dist"},
	"lab/bench":          {"bench"},
	"lab/compat":         {"compat"},
	"lab/e2e":            {"e2e"},
	"lab/light":          {"e2e"},
}

var testDeclaration = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`)

// fullTests reads the source, and returns "DIRECTORY NAME" for each full test. It fails if no command runs a test.
func fullTests(t *testing.T) (tests []string) {
	require.NoError(t, filepath.WalkDir(".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isHidden := file != "." && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && (isHidden || entry.Name() == "testdata") {
			return fs.SkipDir
		}
		if !strings.HasSuffix(file, "_test.go") {
			return nil
		}
		dir := filepath.Dir(file)
		isBuiltWith := func(tags ...string) bool {
			settings := build.Default
			settings.BuildTags = tags
			matches, err := settings.MatchFile(dir, entry.Name())
			require.NoError(t, err)
			return matches
		}
		if isQuick := isBuiltWith() && !strings.HasPrefix(dir, "cmd/certbook-fleet"); isQuick {
			return nil
		}
		for _, match := range testDeclaration.FindAllStringSubmatch(string(contentOf(t, file)), -1) {
			switch name := match[1]; {
			case name == "TestMain":
			case isBuiltWith("full"):
				tests = append(tests, dir+" "+name)
			case !isBuiltWith(otherSuites[dir]...):
				t.Errorf("no command runs %s in %s; give that file the build tag full", name, file)
			}
		}
		return nil
	}))
	return tests
}

// TestEveryTestIsInOnePart keeps the parts of 'make test-all' from leaving out a test or a release.
func TestEveryTestIsInOnePart(t *testing.T) {
	parts := []string{"quick"}
	var listed []string
	for _, line := range printedBy(t, "lab/test-list.sh") {
		listed = append(listed, line[1]+" "+line[2])
		if !slices.Contains(parts, line[0]) {
			parts = append(parts, line[0])
		}
	}
	require.ElementsMatch(t, fullTests(t), listed)

	guide := string(contentOf(t, "CONTRIBUTING.md"))
	for _, part := range parts {
		require.True(t, strings.Contains(guide, "\n| `"+part+"` |"), "CONTRIBUTING.md must say when to run the part %s", part)
	}
	for _, r := range release.Earlier {
		parts = append(parts, "compat-"+r.Number)
	}
	require.ElementsMatch(t, parts, slices.Concat(printedBy(t, "lab/test.sh", "parts")...))
}

// TestListedTestsExist notices that a test was renamed, because go test passes if -run selects nothing.
func TestListedTestsExist(t *testing.T) {
	isFull := map[string]bool{}
	for _, test := range fullTests(t) {
		dir, _, _ := strings.Cut(test, " ")
		isFull[dir], isFull[test] = true, true
	}
	for _, line := range wordsOfLines(contentOf(t, "lab/test-parts.txt")) {
		require.True(t, isFull[strings.Join(line[1:], " ")], "lab/test-parts.txt: %s names no full test", line)
	}
	for _, line := range wordsOfLines(contentOf(t, "lab/ci-tests.txt")) {
		dir := line[0]
		name, subtest, hasSubtest := strings.Cut(strings.Join(line[1:], " "), "/")
		test := strings.TrimSpace(dir + " " + name)
		if dir == "lab/compat" || dir == "lab/e2e" {
			require.Empty(t, missing(t, test), "lab/ci-tests.txt: %s", line)
		} else {
			require.True(t, isFull[test], "lab/ci-tests.txt: %s names no full test", line)
		}
		if hasSubtest {
			require.True(t, namesSubtest(t, dir, path.Base(subtest)), "lab/ci-tests.txt: %s names no subtest", line)
		}
	}
}

// namesSubtest reports whether a package has a script, a followed page or a string with this name.
func namesSubtest(t *testing.T, dir, name string) bool {
	files := func(pattern string) []string {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		require.NoError(t, err)
		return found
	}
	mention := regexp.MustCompile(`(?m)"` + regexp.QuoteMeta(name) + `"|^(\S*/)?` + regexp.QuoteMeta(name) + `\.md$`)
	hasMention := func(file string) bool { return mention.Match(contentOf(t, file)) }
	isScript := len(files("testdata/*/"+name+".txtar")) > 0
	return isScript || slices.ContainsFunc(slices.Concat(files("*_test.go"), files("testdata/pages.txt")), hasMention)
}
