package rules_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPagesNameWhatIsThere holds the pages for those who change the source to it.
func TestPagesNameWhatIsThere(t *testing.T) {
	for _, name := range []string{"docs/development/architecture.md", "CONTRIBUTING.md"} {
		page, err := os.ReadFile(name)
		require.NoError(t, err)
		found, mistakes := readPage(string(page))
		require.Empty(t, mistakes, name)
		require.Greater(t, found, 15, name)
	}
	for line, want := range map[string]string{
		"`engine/run_step.go` `stepRun.end`":             "",
		"`engine/run_step.go` `stepRun`, and\n`nothing`": "engine/run_step.go has no nothing",
		"`engine/run_step.go` `end`":                     "engine/run_step.go has no end",
		"`engine/steps.go` `stepRun.end`":                "there is no engine/steps.go",
		"`engine/hosts`":                                 "there is no engine/hosts",
		"`engine/run_step.go`\n\n`stepRun.end`":          "stepRun.end: name its file before it",
		"`certbook plan` and `/etc/kubernetes`":          "",
	} {
		_, mistakes := readPage(line)
		require.Equal(t, want, strings.Join(mistakes, "\n"), line)
	}
}

// TestPackagesSayWhatTheyAreFor: docs/development/architecture.md relies on their comments.
func TestPackagesSayWhatTheyAreFor(t *testing.T) {
	dirs := packages(t)
	for _, s := range sources(t) { // These include the root and the other modules.
		dirs = append(dirs, s.dir())
	}
	slices.Sort(dirs)
	for _, dir := range slices.Compact(dirs) {
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		require.NoError(t, err)
		require.True(t, slices.ContainsFunc(files, func(file string) bool {
			f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.PackageClauseOnly|parser.ParseComments)
			return err == nil && f.Doc.Text() != ""
		}), "%s needs a package comment", dir)
	}
}

// packages returns the directories of the module that have Go files, tests included,
// but for the root.
func packages(t *testing.T) []string {
	t.Helper()
	var dirs []string
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() || path == "." {
			return err
		}
		if _, err := os.Stat(filepath.Join(path, "go.mod")); err == nil || d.Name()[0] == '.' || d.Name() == "testdata" {
			return filepath.SkipDir // another module
		}
		files, err := filepath.Glob(filepath.Join(path, "*.go"))
		if len(files) > 0 {
			dirs = append(dirs, filepath.ToSlash(path))
		}
		return err
	})
	require.NoError(t, err)
	return dirs
}

// TestLinks checks that each link from page to page leads to a file, and to a place in it, and that
// docs/README.md has a link to every page below docs.
func TestLinks(t *testing.T) {
	pages := markdown(t)
	require.Greater(t, len(pages), 20)
	for page, text := range pages {
		for _, link := range links(text) {
			if strings.Contains(link, "://") {
				continue
			}
			name, place, _ := strings.Cut(link, "#")
			file := page
			if name != "" {
				file = filepath.Join(filepath.Dir(page), name)
			}
			_, err := os.Stat(file)
			require.NoError(t, err, "%s has a link to %s", page, link)
			if place != "" {
				require.Contains(t, places(pages[file]), place, "%s has a link to %s", page, link)
			}
		}
	}
	index := links(pages["docs/README.md"])
	for page := range pages {
		if name, found := strings.CutPrefix(page, "docs/"); found && name != "README.md" {
			require.Contains(t, index, name, "docs/README.md lists every page")
		}
	}
	require.Equal(t, []string{"a.md#b", "#c"}, links("[a `x`](a.md#b)\n```\n[x](y)\n```\n[c](#c)"))
	require.Equal(t, []string{"what-it-does-not-do", "a-b_c", "x-y"}, places("# What it does *not* do?\n```\n# no\n```\n## `a b_c`\n<a id=\"x-y\"></a>"))
}

// TestPrintedLinks checks that the links which releases have printed still work.
func TestPrintedLinks(t *testing.T) {
	pages := markdown(t)
	require.Contains(t, places(pages["docs/reference/language.md"]), "commands-in-the-sandbox")
	require.Contains(t, places(pages["docs/reference/overlays.md"]), "what-a-step-may-read")
}

// TestNoHeadingIsRepeated notices a section that a page has twice, as after a merge.
func TestNoHeadingIsRepeated(t *testing.T) {
	for page, text := range markdown(t) {
		require.Empty(t, repeatedHeadings(text), "%s has these sections twice; merge them, or give them different headings", page)
	}
	require.Equal(t, []string{"A > B"}, repeatedHeadings("# A\n## B\n### C\n## D\n## B\n"))
	require.Empty(t, repeatedHeadings("# Changes\n## 0.2.0\n### Fleets\n## 0.1.0\n### Fleets\n```\n# Changes\n```\n"))
}

var headingLine = regexp.MustCompile(`(?m)^(#+) (.+)$`)

// repeatedHeadings returns the headings that occur again within the same section, each after those of the
// sections that contain it.
func repeatedHeadings(page string) (repeated []string) {
	seen := map[string]bool{}
	var titles []string // of the sections that are open, by their level
	for _, m := range headingLine.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		level, title := len(m[1]), strings.TrimSpace(m[2])
		titles = append(titles[:min(level-1, len(titles))], title)
		path := strings.Join(titles, " > ")
		if seen[path] {
			repeated = append(repeated, path)
		}
		seen[path] = true
	}
	return repeated
}

// TestExpiredPages checks that the Korean page has the same headings, commands and messages as
// docs/expired.md. TestPages in cmd/acceptance/pages runs the commands.
func TestExpiredPages(t *testing.T) {
	pages := markdown(t)
	page, korean := pages["docs/expired.md"], pages["docs/ko/expired.md"]
	require.NotEmpty(t, codeBlock.FindAllString(page, -1))
	require.Equal(t, codeBlock.FindAllString(page, -1), codeBlock.FindAllString(korean, -1))
	page, korean = codeBlock.ReplaceAllString(page, ""), codeBlock.ReplaceAllString(korean, "")
	for _, part := range []*regexp.Regexp{quoted, regexp.MustCompile(`(?m)^(#+|\||-) `)} {
		require.ElementsMatch(t, part.FindAllString(page, -1), part.FindAllString(korean, -1), "docs/ko/expired.md")
	}
}

// markdown returns the text of every page by its path.
func markdown(t *testing.T) map[string]string {
	t.Helper()
	pages := map[string]string{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || d.Name() != "." && d.Name()[0] == '.'):
			return filepath.SkipDir
		case filepath.Ext(path) == ".md":
			text, err := os.ReadFile(path)
			pages[filepath.ToSlash(path)] = string(text)
			return err
		}
		return nil
	})
	require.NoError(t, err)
	return pages
}

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	pageLink  = regexp.MustCompile(`\]\(([^()\s]+)\)`)
	placeName = regexp.MustCompile(`(?m)^#+ (.+)$|<a id="([^"]+)">`)
	notInName = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// links returns where the links of a page lead.
func links(page string) (targets []string) {
	for _, m := range pageLink.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		targets = append(targets, m[1])
	}
	return targets
}

// places returns the names by which links lead to the headings and marks of a page, as GitHub
// gives them.
func places(page string) (names []string) {
	for _, m := range placeName.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		names = append(names, m[2]+strings.ReplaceAll(strings.ToLower(notInName.ReplaceAllString(m[1], "")), " ", "-"))
	}
	return names
}

var (
	newBlock   = regexp.MustCompile(`^(\s*$|[-#|]|\d+\. )`)
	sourcePath = regexp.MustCompile(`^[\w.-]+(/[\w.-]+)+$|^\w+\.go$`)
	goName     = regexp.MustCompile(`^[A-Za-z]\w*(\.[A-Za-z]\w*)?$`)
	mixedCase  = regexp.MustCompile(`[a-z][A-Z]|^[A-Z][a-z]|^\w+\.[A-Z]`)
)

// readPage returns how many places in the source a page names, and those that are not
// there. Each stands between backquotes: a file or directory, and behind a file, in the
// same paragraph, item or row, what it declares, methods with their type.
func readPage(page string) (found int, mistakes []string) {
	wrong := func(format string, args ...any) { mistakes = append(mistakes, fmt.Sprintf(format, args...)) }
	file := ""
	var names []string // that file declares; nil when there is none
	for line := range strings.Lines(page) {
		if newBlock.MatchString(line) {
			file, names = "", nil
		}
		for _, m := range quoted.FindAllStringSubmatch(line, -1) {
			switch word := m[1]; {
			case sourcePath.MatchString(word):
				found++
				if _, err := os.Stat(word); err != nil {
					wrong("there is no %s", word)
				}
				if file, names = word, nil; strings.HasSuffix(word, ".go") {
					names = declared(word)
				}
			case !goName.MatchString(word):
			case file == "" && mixedCase.MatchString(word):
				wrong("%s: name its file before it", word)
			case names != nil && !slices.Contains(names, word):
				wrong("%s has no %s", file, word)
			}
		}
	}
	return found, mistakes
}

// declared returns what a Go file declares, methods as Type.method; nil when it cannot
// be read.
func declared(file string) []string {
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil
	}
	var names []string
	for _, d := range f.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			name := d.Name.Name
			if d.Recv != nil {
				of := d.Recv.List[0].Type
				if pointer, ok := of.(*ast.StarExpr); ok {
					of = pointer.X
				}
				if id, ok := of.(*ast.Ident); ok {
					name = id.Name + "." + name
				}
			}
			names = append(names, name)
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					names = append(names, spec.Name.Name)
				case *ast.ValueSpec:
					for _, id := range spec.Names {
						names = append(names, id.Name)
					}
				}
			}
		}
	}
	return names
}
