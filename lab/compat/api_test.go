//go:build compat

package compat

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const apidiffVersion = "v0.0.0-20261211212107-2c960c75c82f"

// TestGoNames compares the exported names of all packages outside lab and internal.
func TestGoNames(t *testing.T) {
	t.Parallel()
	apidiff := filepath.Join(cached(t, "apidiff-"+apidiffVersion, func(dir string) error {
		_, err := tool(dir, "env", "GOBIN="+dir, "go", "install", "golang.org/x/exp/cmd/apidiff@"+apidiffVersion)
		return err
	}), "apidiff")
	describe := func(source, dir string) error {
		if _, err := tool(source, apidiff, "-m", "-w", filepath.Join(dir, "api"), "certbook"); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, "members"), []byte(members(t, source)), 0o600)
	}
	now := t.TempDir()
	require.NoError(t, describe(checkout, now))
	for _, r := range triedSince(t, "0.1.0") {
		t.Run(r.Number, func(t *testing.T) {
			u := &upgrade{T: t, old: released(t, r.Number)}
			old := cached(t, r.Commit+"-api-"+apidiffVersion, func(dir string) error { return describe(u.old.source, dir) })
			changes, err := tool(now, apidiff, "-m", "-incompatible", filepath.Join(old, "api"), "api")
			require.NoError(t, err)
			for line := range strings.Lines(changes) {
				name, change, _ := strings.Cut(strings.TrimSpace(line), ": ")
				isNextNumber := path.Base(name) == "release.Number" && strings.HasPrefix(change, "value changed")
				if !private.MatchString(name) && !onlyMoved(change) && !isNextNumber {
					u.broken(strings.NewReplacer("(*", "", ")", "").Replace(path.Base(name)), "%s", change)
				}
			}
			table := func(dir string) facts {
				all := facts{}
				for line := range strings.Lines(read(t, dir, "members")) {
					name, kind, _ := strings.Cut(strings.TrimSpace(line), " ")
					all[name] = kind
				}
				return all
			}
			u.keeps("the fields and methods", table(old), table(now))
		})
	}
}

var (
	// The root and cmd/acceptance only have tests.
	private   = regexp.MustCompile(`/(lab|internal|cmd/acceptance)\b|package certbook$`)
	qualifier = regexp.MustCompile(`certbook[\w/]*\.`)
)

// onlyMoved reports whether a change is only that types are aliases of those in other packages now.
func onlyMoved(change string) bool {
	from, to, ok := strings.Cut(qualifier.ReplaceAllString(change, ""), " to ")
	return ok && from == "changed from "+to
}

// members lists the fields and methods of exported types, one on each line, with their types. apidiff
// does not follow an alias into another package.
func members(t *testing.T, source string) string {
	list, err := tool(source, "go", "list", "-export", "-deps", "-f", `{{if ne .Name "main"}}{{.ImportPath}} {{.Export}}{{end}}`, "./...")
	require.NoError(t, err)
	files := map[string]string{}
	for line := range strings.Lines(list) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[name] = file
	}
	packages := importer.ForCompiler(token.NewFileSet(), "gc", func(name string) (io.ReadCloser, error) { return os.Open(files[name]) })
	var out strings.Builder
	for name, file := range files {
		if !strings.HasPrefix(name, "certbook/") || private.MatchString(name) || file == "" {
			continue
		}
		pkg, err := packages.Import(name)
		require.NoError(t, err)
		for _, name := range pkg.Scope().Names() {
			if named, ok := pkg.Scope().Lookup(name).(*types.TypeName); ok && named.Exported() {
				for _, m := range membersOf(named.Type()) {
					if m.Exported() {
						out.WriteString(pkg.Name() + "." + name + "." + m.Name() + " " + typeText(m.Type()) + "\n")
					}
				}
			}
		}
	}
	return out.String()
}

func membersOf(t types.Type) (list []types.Object) {
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		list = append(list, m.Obj())
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if list = append(list, f); f.Embedded() {
				list = append(list, membersOf(f.Type())...)
			}
		}
	}
	return list
}

// typeText returns a type without the names of packages and parameters.
func typeText(t types.Type) string {
	f, ok := t.(*types.Signature)
	if !ok {
		return types.TypeString(t, func(*types.Package) string { return "" })
	}
	text := "func"
	for _, tuple := range []*types.Tuple{f.Params(), f.Results()} {
		var list []string
		for v := range tuple.Variables() {
			list = append(list, typeText(v.Type()))
		}
		text += "(" + strings.Join(list, ", ") + ")"
	}
	return text
}

// TestGoPrograms runs a program that was written against a release with that release's packages, and with
// today's. If that release is not tried, the next one that is stands in for it, so that no other has to be built.
func TestGoPrograms(t *testing.T) {
	t.Parallel()
	for _, file := range glob(t, "testdata/*/main.go") {
		file, err := filepath.Abs(file)
		require.NoError(t, err)
		writtenFor := filepath.Base(filepath.Dir(file))
		if *onlyRelease != "" && *onlyRelease != writtenFor {
			continue
		}
		first := triedSince(t, writtenFor)[0]
		old, err := tool(released(t, first.Number).source, "go", "run", file, t.TempDir())
		require.NoError(t, err)
		now, err := tool(checkout, "go", "run", file, t.TempDir())
		require.NoError(t, err)
		require.Equal(t, old, now)
	}
}
