package rules_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFailuresPage holds docs/failures.md to its word: every case names tests,
// and every test is there; it names what bears it in docs/failures.md, or says
// that nothing has to.
func TestFailuresPage(t *testing.T) {
	page, err := os.ReadFile("docs/failures.md")
	require.NoError(t, err)
	cases, mistakes := readFailures(string(page))
	require.Empty(t, mistakes)
	require.Greater(t, len(cases), 40)
	sources, err := os.ReadFile("docs/failures.md")
	require.NoError(t, err)
	places, mistakes := readPlaces(string(sources))
	require.Empty(t, mistakes)
	unused := maps.Clone(places)
	for _, c := range cases {
		for _, ref := range c.tests {
			require.Empty(t, missing(t, ref), c.name)
		}
		for _, place := range c.sources {
			require.Contains(t, places, place, "%s: docs/failures.md has no such place", c.name)
			delete(unused, place)
		}
	}
	require.Empty(t, unused, "no case in docs/failures.md leads to these places")
}

// TestTablesOfTests checks that the tests exist that these pages name in the last column of a
// table, one or more in each row.
func TestTablesOfTests(t *testing.T) {
	for name, least := range map[string]int{"docs/ssh.md": 20, "docs/alternatives.md": 12} {
		page, err := os.ReadFile(name)
		require.NoError(t, err)
		_, rows, found := strings.Cut(string(page), " | test |\n")
		require.True(t, found, name)
		rows, _, _ = strings.Cut(rows, "\n\n")
		lines := strings.Split(strings.TrimSpace(rows), "\n")[1:]
		require.GreaterOrEqual(t, len(lines), least, name)
		for _, row := range lines {
			cells := strings.Split(strings.Trim(row, "|"), "|")
			require.Len(t, cells, strings.Count(rows[:strings.Index(rows, "\n")], "---"), row)
			tests := quoted.FindAllStringSubmatch(cells[len(cells)-1], -1)
			require.NotEmpty(t, tests, row)
			for _, m := range tests {
				require.Empty(t, missing(t, m[1]), row)
			}
		}
	}
}

// TestFailuresPageMistakes shows that the test above finds what is wrong.
func TestFailuresPageMistakes(t *testing.T) {
	const head = "| case | what | source | test |\n|---|---|---|---|\n| z | b | [s1](failures.md#s1) [versions](failures.md#versions) | `engine TestStepLifecycle` |\n"
	for row, want := range map[string]string{
		"| a | b | - | |\n":                                              "a: names no test",
		"| a | b | - | TestStepLifecycle |\n":                            "a: names no test",
		"| a | b | `engine TestStepLifecycle` |\n":                       "a: has 3 cells, want 4: case, what Certbook does, source (or -), test",
		"| a | | - | `engine TestStepLifecycle` |\n":                     "a: a cell is empty",
		"| a | b | | `engine TestStepLifecycle` |\n":                     "a: names no source; write - if it needs none",
		"| a | b | s1 | `engine TestStepLifecycle` |\n":                  `a: "s1" is no link to a place in failures.md`,
		"| a | b | [s1](failures.md#s2) | `engine TestStepLifecycle` |\n": `a: "[s1](failures.md#s2)" is no link to a place in failures.md`,
	} {
		_, mistakes := readFailures(head + row)
		require.Equal(t, []string{want}, mistakes, row)
	}
	for row, want := range map[string]string{
		"| <a id=\"s2\"></a>s2 | a | kubernetes 1.19.16 `a/b.go:1`, 1.34.4 `:2`; moby/moby#3 |": "",
		"| <a id=\"s2\"></a>s3 | a | moby/moby#3 |":                                             `"| <a id=\"s2\"></a>s3 | a | moby/moby#3 |" is not s2`,
		"| <a id=\"s3\"></a>s3 | a | moby/moby#3 |":                                             `"| <a id=\"s3\"></a>s3 | a | moby/moby#3 |" is not s2`,
		"| <a id=\"s2\"></a>s2 | a | kubernetes 1.19.16 `a/b.go` |":                             "s2: \"kubernetes 1.19.16 `a/b.go`\" has no repository, version, file and line",
		"| <a id=\"s2\"></a>s2 | a | kubernetes `a/b.go:1` |":                                   "s2: \"kubernetes `a/b.go:1`\" has no repository, version, file and line",
	} {
		_, mistakes := readPlaces("| <a id=\"s1\"></a>s1 | a | moby/moby#3 |\n" + row)
		require.Equal(t, want, strings.Join(mistakes, "\n"), row)
	}
	for ref, want := range map[string]string{
		"engine TestStepLifecycle":                              "",
		"lab/e2e TestMemberDown":                                "",
		"actions/kube FuzzSurvey":                               "",
		"cmd/certbook TestTrapsRefused/expired CA":              "",
		"cmd/certbook/testdata/script/hostile.txtar":            "",
		"engine TestTheOneloop":                                 "no test TestTheOneloop in engine",
		"engine TestSudo":                                       "no test TestSudo in engine",
		"nowhere TestStepLifecycle":                             "no test TestStepLifecycle in nowhere",
		"engine world":                                          `"engine world" is not a test`,
		"cmd/certbook TestTrapsRefused/expired":                 `TestTrapsRefused in cmd/certbook has no case "expired"`,
		"cmd/certbook TestTrapBundle/expired CA":                `TestTrapBundle in cmd/certbook has no case "expired CA"`,
		"cmd/certbook/testdata/script/none.txtar":               "no file cmd/certbook/testdata/script/none.txtar",
		"cmd/certbook/testdata/script/../../script_test.go":     `"cmd/certbook/testdata/script/../../script_test.go" is not a test`,
		"playbooks/renew.yaml":                                  `"playbooks/renew.yaml" is not a test`,
		"cmd/certbook TestTrapsRefused/expired CA/and its name": `TestTrapsRefused in cmd/certbook has no case "and its name"`,
	} {
		require.Equal(t, want, missing(t, ref), ref)
	}
}

// failure is one row of the page.
type failure struct {
	name    string
	sources []string // names of places in docs/failures.md
	tests   []string // "DIRECTORY TestName", "DIRECTORY TestName/CASE" or the path of a script
}

var (
	sourceLink = regexp.MustCompile(`^\[(\w+)\]\(sources\.md#(\w+)\)$`)
	quoted     = regexp.MustCompile("`([^`]+)`")
	testRef    = regexp.MustCompile(`^([a-z0-9/.]+) ((?:Test|Fuzz)[A-Za-z0-9]+)(?:/(.+))?$`)
	scriptRef  = regexp.MustCompile(`^cmd/certbook/testdata/script/[a-z_]+\.txtar$`)
)

// readFailures returns the rows of the tables and what is wrong with them.
func readFailures(page string) (cases []failure, mistakes []string) {
	for line := range strings.Lines(page) {
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| case |") {
			continue
		}
		cells := strings.Split(strings.Trim(line, "|\n"), "|")
		c := failure{name: strings.TrimSpace(cells[0])}
		wrong := func(format string, args ...any) {
			mistakes = append(mistakes, c.name+": "+fmt.Sprintf(format, args...))
		}
		if len(cells) != 4 {
			wrong("has %d cells, want 4: case, what Certbook does, source (or -), test", len(cells))
			continue
		}
		if c.name == "" || strings.TrimSpace(cells[1]) == "" {
			wrong("a cell is empty")
		}
		links := strings.Fields(cells[2])
		if len(links) == 0 {
			wrong("names no source; write - if it needs none")
		}
		for _, link := range links {
			m := sourceLink.FindStringSubmatch(link)
			switch {
			case m != nil && m[1] == m[2]:
				c.sources = append(c.sources, m[1])
			case link != "-" || len(links) > 1:
				wrong("%q is no link to a place in failures.md", link)
			}
		}
		for _, m := range quoted.FindAllStringSubmatch(cells[3], -1) {
			c.tests = append(c.tests, m[1])
		}
		if len(c.tests) == 0 {
			wrong("names no test")
		}
		cases = append(cases, c)
	}
	return cases, mistakes
}

var (
	placeRow = regexp.MustCompile(`^\| <a id="(\w+)"></a>(\w+) \| [^|]+ \| ([^|]+) \|$`)
	// an issue, or a repository with a version, a file and a line, and perhaps
	// those of more versions
	placeForm = regexp.MustCompile("^(?:[\\w.-]+/[\\w.-]+#\\d+|[\\w./-]+ [\\w.-]+ `[^`:]+:\\d+`(?:, [\\w.-]+ `[^`:]*:\\d+`)*)$")
)

// readPlaces returns the names to which docs/failures.md may lead, and what is
// wrong with them: the table of versions, and the places s1, s2 and so on.
func readPlaces(page string) (places map[string]bool, mistakes []string) {
	places = map[string]bool{"versions": true}
	for line := range strings.Lines(page) {
		line = strings.TrimSpace(line)
		m := placeRow.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		name := fmt.Sprintf("s%d", len(places))
		if m[1] != name || m[2] != name {
			mistakes = append(mistakes, fmt.Sprintf("%q is not %s", line, name))
		}
		places[name] = true
		for place := range strings.SplitSeq(m[3], "; ") {
			if !placeForm.MatchString(place) {
				mistakes = append(mistakes, fmt.Sprintf("%s: %q has no repository, version, file and line", name, place))
			}
		}
	}
	return places, mistakes
}

// missing says what is not there of a test, "" when it is.
func missing(t *testing.T, ref string) string {
	t.Helper()
	if scriptRef.MatchString(ref) {
		if _, err := os.Stat(ref); err != nil {
			return "no file " + ref
		}
		return ""
	}
	m := testRef.FindStringSubmatch(ref)
	if m == nil {
		return fmt.Sprintf("%q is not a test", ref)
	}
	dir, name, cases := m[1], m[2], m[3]
	body := testFunction(t, dir, name)
	if body == nil {
		return fmt.Sprintf("no test %s in %s", name, dir)
	}
	if cases == "" {
		return ""
	}
	known := caseNames(body)
	for c := range strings.SplitSeq(cases, "/") {
		if !known[c] {
			return fmt.Sprintf("%s in %s has no case %q", name, dir, c)
		}
	}
	return ""
}

// testFunction returns a test of a directory, whatever its build constraints,
// nil when there is none.
func testFunction(t *testing.T, dir, name string) *ast.FuncDecl {
	t.Helper()
	functions, err := testFunctions()
	require.NoError(t, err)
	return functions[dir+" "+name]
}

// testFunctions parses all tests of the module, once.
var testFunctions = sync.OnceValues(func() (map[string]*ast.FuncDecl, error) {
	functions := map[string]*ast.FuncDecl{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv == nil {
				functions[filepath.ToSlash(filepath.Dir(path))+" "+fn.Name.Name] = fn
			}
		}
		return nil
	})
	return functions, err
})

// caseNames returns the names that a test may give to its cases: keys and
// elements of its tables, and names given to Run.
func caseNames(fn *ast.FuncDecl) map[string]bool {
	names := map[string]bool{}
	ast.Inspect(fn, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CompositeLit:
			for _, e := range n.Elts {
				if pair, ok := e.(*ast.KeyValueExpr); ok {
					e = pair.Key
				}
				names[literal(e)] = true
			}
		case *ast.CallExpr:
			if sel, ok := n.Fun.(*ast.SelectorExpr); ok && sel.Sel.Name == "Run" && len(n.Args) == 2 {
				names[literal(n.Args[0])] = true
			}
		}
		return true
	})
	delete(names, "")
	return names
}
