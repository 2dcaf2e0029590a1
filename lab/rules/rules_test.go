// Package rules_test holds the rules about the source tree that the
// compiler does not know.
package rules_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMain runs the tests at the root of the module.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}

// source is one Go file that is not a test.
type source struct {
	path string // from the root of the module, with slashes
	file *ast.File
	set  *token.FileSet
}

// dir returns the directory of the file, "." for the root.
func (s source) dir() string { return filepath.ToSlash(filepath.Dir(s.path)) }

// sources returns the module's Go files, tests left out.
func sources(t *testing.T) []source {
	t.Helper()
	list, err := parsed()
	require.NoError(t, err)
	require.Greater(t, len(list), 50, "the test runs at the root of the module")
	return list
}

// parsed reads them once.
var parsed = sync.OnceValues(func() ([]source, error) {
	var list []source
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if name := d.Name(); name != "." && (strings.HasPrefix(name, ".") || name == "testdata" || name == "vendor") {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		list = append(list, source{filepath.ToSlash(path), file, set})
		return err
	})
	return list, err
})

// TestTheEngineTouchesNothing keeps the machine, the network and the clock out
// of the engine: they are fields of the Runner.
func TestTheEngineTouchesNothing(t *testing.T) {
	forbidden := []string{"os", "os/exec", "os/signal", "os/user", "net/http", "syscall", "log", "log/slog", "math/rand", "math/rand/v2", "crypto/rand", "unsafe"}
	for _, s := range sources(t) {
		if s.dir() != "engine" {
			continue
		}
		for _, imp := range s.file.Imports {
			path, err := strconv.Unquote(imp.Path.Value)
			require.NoError(t, err)
			require.NotContains(t, forbidden, path, s.path)
		}
		for _, call := range calls(s) {
			require.NotContains(t, []string{"time.Now", "time.Since", "time.Until", "time.Sleep", "time.After", "time.Tick", "time.NewTimer", "time.NewTicker", "time.AfterFunc"}, call.name, "%s", call.at)
			require.False(t, strings.HasPrefix(call.name, "net.") && call.name != "net.Conn", "%s: it may name the type of a connection, but open none", call.at)
		}
	}
}

func TestNoInitAndNoPanic(t *testing.T) {
	for _, s := range sources(t) {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok {
				require.False(t, f.Recv == nil && f.Name.Name == "init", "%s has an init function", s.path)
			}
		}
		for _, call := range calls(s) {
			require.NotContains(t, []string{"panic", "log.Fatal", "log.Fatalf", "log.Panic"}, call.name, "%s", call.at)
			if call.name == "os.Exit" && !within(s.dir(), "engine/host/hosttest", "cmd/internal/clitest") { // These are there for TestMain.
				require.Equal(t, "main main.go", s.file.Name.Name+" "+filepath.Base(s.path), "%s", call.at)
			}
		}
	}
}

// TestFilesAreReplacedInOneWay keeps files that replace others out of $TMPDIR, where another user
// may be able to exchange them before they are renamed.
func TestFilesAreReplacedInOneWay(t *testing.T) {
	for _, s := range sources(t) {
		for _, imp := range s.file.Imports {
			require.False(t, s.dir() != "engine/system" && strings.Contains(imp.Path.Value, "renameio"), "%s: use system.Replace", s.path)
		}
	}
}

type call struct{ name, at string }

// calls returns the calls of functions that a file names directly or with a
// package, as "panic" and "time.Now"; also functions that are passed on.
func calls(s source) []call {
	var list []call
	packages := map[string]bool{}
	for _, imp := range s.file.Imports {
		path, _ := strconv.Unquote(imp.Path.Value) // the parser has read it
		packages[path[strings.LastIndex(path, "/")+1:]] = true
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		at := ""
		if n != nil {
			at = s.set.Position(n.Pos()).String()
		}
		switch n := n.(type) {
		case *ast.CallExpr:
			if id, ok := n.Fun.(*ast.Ident); ok {
				list = append(list, call{id.Name, at})
			}
		case *ast.SelectorExpr:
			if id, ok := n.X.(*ast.Ident); ok && packages[id.Name] {
				list = append(list, call{id.Name + "." + n.Sel.Name, at})
			}
		}
		return true
	})
	return slices.Clip(list)
}
