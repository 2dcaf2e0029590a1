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
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

const (
	casesFile   = "lab/rules/cases.yaml"
	sourcesFile = "lab/rules/sources.yaml"
	// versionsTable is the source that stands for the table of versions in docs/development/failures.md.
	versionsTable = "versions"
)

// evidence is what cases.yaml says about one case of a page.
type evidence struct {
	Case    string   `yaml:"case"`
	Tests   []string `yaml:"tests"`
	Sources []string `yaml:"sources"` // nil if the key is missing
}

// upstreamFact is one entry of sources.yaml.
type upstreamFact struct {
	Fact   string   `yaml:"fact"`
	Places []string `yaml:"places"`
}

// TestEveryCaseHasATest checks that each case that these pages list has a test in cases.yaml, and
// that the test exists. The pages are for operators, so they do not name the tests themselves.
func TestEveryCaseHasATest(t *testing.T) {
	pages := markdown(t)
	listed := map[string]struct {
		cases []string
		least int
	}{
		"docs/development/failures.md":   {boldItems(pages["docs/development/failures.md"]), 100},
		"docs/ssh.md":                    {firstCells(pages["docs/ssh.md"], "Common mistakes"), 20},
		"docs/reference/alternatives.md": {firstCells(pages["docs/reference/alternatives.md"], "Features"), 12},
	}
	known := readYAML[map[string][]evidence](t, casesFile)
	require.ElementsMatch(t, slices.Collect(maps.Keys(listed)), slices.Collect(maps.Keys(known)))
	for name, page := range listed {
		require.GreaterOrEqual(t, len(page.cases), page.least, name)
		require.Empty(t, untestedCases(t, page.cases, known[name]), "%s and %s do not agree", name, casesFile)
	}
}

// TestEveryFailureHasItsSources checks that each case of docs/development/failures.md says on which facts about
// other programs it rests, and that each fact is used and has an exact place.
func TestEveryFailureHasItsSources(t *testing.T) {
	cases := readYAML[map[string][]evidence](t, casesFile)["docs/development/failures.md"]
	facts := readYAML[map[string]upstreamFact](t, sourcesFile)
	require.NotEmpty(t, facts)
	require.Empty(t, wrongSources(cases, facts), "%s and %s do not agree", casesFile, sourcesFile)
}

// contributorPages are the pages for people who change Certbook.
var contributorPages = []string{"CONTRIBUTING.md", "docs/development/architecture.md", "docs/development/lab.md"}

// goTest matches the name of a Go test, its file, and the command that runs it.
var goTest = regexp.MustCompile(`\b(Test|Fuzz|Benchmark)[A-Z]\w*|\w+_test\.go|\w+\.txtar|\bgo test\b`)

// TestOperatorsPagesNameNoTests keeps the names of tests out of the pages for operators, who cannot
// do anything with them.
func TestOperatorsPagesNameNoTests(t *testing.T) {
	for page, text := range markdown(t) {
		if !slices.Contains(contributorPages, page) {
			require.Empty(t, goTest.FindAllString(text, -1), "%s is for operators; name tests in %s or in docs/development/lab.md", page, casesFile)
		}
	}
	for text, want := range map[string]string{
		"`make bench RUN=TestCheck`":       "TestCheck",
		"see `engine/run_test.go`":         "run_test.go",
		"testdata/script/plan.txtar":       "plan.txtar",
		"`go test ./engine`":               "go test",
		"Test it. Tests use `make test`.":  "",
		"`LatestTestResult` and Testament": "",
	} {
		require.Equal(t, want, goTest.FindString(text), text)
	}
}

func TestCasesAreFoundOnPages(t *testing.T) {
	require.Equal(t, []string{"A `b`.", "no bold words"}, boldItems("- [A](#a)\n\n## A\n\n- **A `b`.** c **d**\n  e\n- no bold words\n"))
	const page = "## A\n\n| x |\n|---|\n| 1 |\n\n## B\n\ntext\n\n| | y |\n|---|---|\n| 2 | a |\n| 3 | b |\n\n| z |\n|---|\n| 4 |\n"
	require.Equal(t, []string{"2", "3"}, firstCells(page, "B"))
	require.Empty(t, firstCells(page, "C"))
}

func TestUntestedCasesAreFound(t *testing.T) {
	tested := evidence{Case: "a", Tests: []string{"engine TestStepLifecycle"}}
	for want, c := range map[string]struct {
		page  []string
		known []evidence
	}{
		"":                                  {[]string{"a"}, []evidence{tested}},
		`"b" has no test`:                   {[]string{"a", "b"}, []evidence{tested}},
		`"a" has no test`:                   {[]string{"a"}, []evidence{{Case: "a"}}},
		`"a" is not on the page`:            {nil, []evidence{tested}},
		`"a" is on the page more than once`: {[]string{"a", "a"}, []evidence{tested}},
		`"a": no test TestGone in engine`:   {[]string{"a"}, []evidence{{Case: "a", Tests: []string{"engine TestGone"}}}},
	} {
		require.Equal(t, want, strings.Join(untestedCases(t, c.page, c.known), "\n"))
	}
}

func TestWrongSourcesAreFound(t *testing.T) {
	const exact = "kubernetes 1.19.16 `a/b.go:1`, 1.34.4 `:2`"
	const inexact = "has no repository, version, file and line"
	for _, c := range []struct {
		sources, places []string
		want            string
	}{
		{[]string{"s1", versionsTable}, []string{exact, "moby/moby#3"}, ""},
		{[]string{"s1", "s2"}, []string{exact}, `"a": there is no source s2`},
		{[]string{}, []string{exact}, "s1: no case refers to it"},
		{nil, []string{exact}, "\"a\" has no key sources; write [] if it needs none\ns1: no case refers to it"},
		{[]string{"s1"}, nil, "s1: needs a fact and a place"},
		{[]string{"s1"}, []string{"kubernetes 1.19.16 `a/b.go`"}, "s1: kubernetes 1.19.16 `a/b.go` " + inexact},
		{[]string{"s1"}, []string{"kubernetes `a/b.go:1`"}, "s1: kubernetes `a/b.go:1` " + inexact},
	} {
		facts := map[string]upstreamFact{"s1": {Fact: "a fact", Places: c.places}}
		require.Equal(t, c.want, strings.Join(wrongSources([]evidence{{Case: "a", Sources: c.sources}}, facts), "\n"))
	}
}

func TestMissingTestsAreFound(t *testing.T) {
	for ref, want := range map[string]string{
		"engine TestStepLifecycle":                                        "",
		"lab/e2e TestMemberDown":                                          "",
		"actions/kube FuzzSurvey":                                         "",
		"cmd/acceptance/renewal TestTrapsRefused/expired CA":              "",
		"cmd/acceptance/commands/testdata/script-long/hostile.txtar":      "",
		"engine TestTheOneloop":                                           "no test TestTheOneloop in engine",
		"engine TestSudo":                                                 "no test TestSudo in engine",
		"nowhere TestStepLifecycle":                                       "no test TestStepLifecycle in nowhere",
		"engine world":                                                    `"engine world" is not a test`,
		"cmd/acceptance/renewal TestTrapsRefused/expired":                 `TestTrapsRefused in cmd/acceptance/renewal has no case "expired"`,
		"cmd/acceptance/renewal TestTrapBundle/expired CA":                `TestTrapBundle in cmd/acceptance/renewal has no case "expired CA"`,
		"cmd/acceptance/commands/testdata/script/none.txtar":              "no file cmd/acceptance/commands/testdata/script/none.txtar",
		"cmd/acceptance/commands/testdata/script/../../script_test.go":    `"cmd/acceptance/commands/testdata/script/../../script_test.go" is not a test`,
		"playbooks/renew.yaml":                                            `"playbooks/renew.yaml" is not a test`,
		"cmd/acceptance/renewal TestTrapsRefused/expired CA/and its name": `TestTrapsRefused in cmd/acceptance/renewal has no case "and its name"`,
	} {
		require.Equal(t, want, missing(t, ref), ref)
	}
}

// readYAML reads a data file, which may have no unknown keys.
func readYAML[T any](t *testing.T, name string) T {
	t.Helper()
	data, err := os.ReadFile(name)
	require.NoError(t, err)
	decoder := yaml.NewDecoder(strings.NewReader(string(data)))
	decoder.KnownFields(true)
	var value T
	require.NoError(t, decoder.Decode(&value), name)
	return value
}

var listItem = regexp.MustCompile(`(?m)^- (?:\*\*(.+?)\*\*|(.+))`)

// boldItems returns the bold beginning of each item in the sections of a page. Of an item without
// one, it returns the first line, so that this case does not go unnoticed.
func boldItems(page string) (items []string) {
	_, sections, _ := strings.Cut(page, "\n## ")
	for _, m := range listItem.FindAllStringSubmatch(sections, -1) {
		items = append(items, m[1]+m[2])
	}
	return items
}

// firstCells returns the first cell of each row of the first table after a heading.
func firstCells(page, heading string) (cells []string) {
	_, section, _ := strings.Cut(page, "## "+heading+"\n")
	_, rows, _ := strings.Cut(section, "-|\n")
	for row := range strings.Lines(rows) {
		if !strings.HasPrefix(row, "|") {
			break
		}
		cell, _, _ := strings.Cut(row[1:], "|")
		cells = append(cells, strings.TrimSpace(cell))
	}
	return cells
}

// untestedCases compares the cases of a page with their entries in cases.yaml, and returns what is wrong.
func untestedCases(t *testing.T, onPage []string, known []evidence) (mistakes []string) {
	t.Helper()
	tested := map[string]bool{}
	for _, e := range known {
		tested[e.Case] = len(e.Tests) > 0
		if !slices.Contains(onPage, e.Case) {
			mistakes = append(mistakes, fmt.Sprintf("%q is not on the page", e.Case))
		}
		for _, ref := range e.Tests {
			if problem := missing(t, ref); problem != "" {
				mistakes = append(mistakes, fmt.Sprintf("%q: %s", e.Case, problem))
			}
		}
	}
	for i, name := range onPage {
		switch {
		case slices.Contains(onPage[:i], name):
			mistakes = append(mistakes, fmt.Sprintf("%q is on the page more than once", name))
		case !tested[name]:
			mistakes = append(mistakes, fmt.Sprintf("%q has no test", name))
		}
	}
	return mistakes
}

// exactPlace matches an issue, or a repository with a version, a file and a line, and perhaps those
// of more versions.
var exactPlace = regexp.MustCompile("^(?:[\\w.-]+/[\\w.-]+#\\d+|[\\w./-]+ [\\w.-]+ `[^`:]+:\\d+`(?:, [\\w.-]+ `[^`:]*:\\d+`)*)$")

// wrongSources compares the sources that the cases name with sources.yaml, and returns what is wrong.
func wrongSources(cases []evidence, facts map[string]upstreamFact) (mistakes []string) {
	used := map[string]bool{}
	for _, c := range cases {
		if c.Sources == nil {
			mistakes = append(mistakes, fmt.Sprintf("%q has no key sources; write [] if it needs none", c.Case))
		}
		for _, name := range c.Sources {
			used[name] = true
			if _, found := facts[name]; !found && name != versionsTable {
				mistakes = append(mistakes, fmt.Sprintf("%q: there is no source %s", c.Case, name))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(facts)) {
		fact := facts[name]
		if !used[name] {
			mistakes = append(mistakes, name+": no case refers to it")
		}
		if fact.Fact == "" || len(fact.Places) == 0 {
			mistakes = append(mistakes, name+": needs a fact and a place")
		}
		for _, place := range fact.Places {
			if !exactPlace.MatchString(place) {
				mistakes = append(mistakes, fmt.Sprintf("%s: %s has no repository, version, file and line", name, place))
			}
		}
	}
	return mistakes
}

var (
	quoted    = regexp.MustCompile("`([^`]+)`")
	testRef   = regexp.MustCompile(`^([a-z0-9/.]+) ((?:Test|Fuzz)[A-Za-z0-9]+)(?:/(.+))?$`)
	scriptRef = regexp.MustCompile(`^cmd/acceptance/commands/testdata/script(-long)?/[a-z_]+\.txtar$`)
)

// missing says why a test that cases.yaml names cannot be found. It returns "" if the test exists.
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
