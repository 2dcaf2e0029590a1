package rules_test

import (
	"go/ast"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestShellScriptsAreFiles: a host's shell reads what an embedded file has, and nothing
// else. What comes from a document or a host is an argument of a script.
func TestShellScriptsAreFiles(t *testing.T) {
	all := sources(t)
	scripts, constants := map[string]bool{}, map[string]bool{} // as other packages name them
	for _, s := range all {
		for id := range embeddedScripts(s.file) {
			scripts[s.qualified(id)] = true
		}
		for _, id := range constantNames(s.file) {
			constants[s.qualified(id)] = true
		}
	}
	found := 0
	for _, s := range all {
		if strings.HasPrefix(s.path, "lab/") || strings.Contains(s.path, "/sandbox/") || strings.HasSuffix(s.dir(), "test") {
			continue // they run on no host of a user's
		}
		for id, made := range embeddedScripts(s.file) {
			for _, part := range made {
				is := s.qualified(name(part))
				require.True(t, scriptFile(part) != "" || scripts[is] || constants[is], "%s: %s has a part that is neither a script nor a constant", s.path, id)
			}
		}
		for _, id := range assigned(s.file) {
			require.False(t, scripts[s.qualified(id)], "%s: %s is a script, and stays what its file is", s.path, id)
		}
		for _, text := range shellTexts(s.file) {
			found++
			if name(text) == "text" && slices.Contains([]string{"engine/host.go", "engine/host/host.go", "engine/host/run.go"}, s.path) {
				continue // the parameter of one of scriptMethods, whose callers are looked at
			}
			if name(text) == "c.text" && s.path == "engine/host/load.go" {
				continue // the field of a scriptCall, whose values are looked at
			}
			require.True(t, scripts[s.qualified(name(text))], "%s: put the script into a file, see CONTRIBUTING.md", s.set.Position(text.Pos()))
		}
	}
	require.Greater(t, found, 40)
}

// TestEmbeddedScripts: what is read is there, and what is there is used.
func TestEmbeddedScripts(t *testing.T) {
	used := map[string]bool{}
	for _, s := range sources(t) {
		for _, made := range embeddedScripts(s.file) {
			for _, part := range made {
				if file := scriptFile(part); file != "" {
					used[s.dir()+"/scripts/"+file] = true
				}
			}
		}
	}
	files := scriptFiles(t, "engine", "actions", "cmd", "lab")
	for file, text := range files {
		for _, m := range sourced.FindAllStringSubmatch(text, -1) {
			used[path.Join(path.Dir(file), m[1])] = true
		}
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(files)), slices.Collect(maps.Keys(used)))
}

var sourced = regexp.MustCompile(`(?m)^\s*\. (\.\.?/\S+)$`)

// hostScripts returns the shell scripts and AWK programs that run on hosts.
func hostScripts(t *testing.T) map[string]string {
	t.Helper()
	return scriptFiles(t, "engine", "actions", "cmd")
}

// scriptFiles returns the files in all directories "scripts" below some others.
func scriptFiles(t *testing.T, roots ...string) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, root := range roots {
		require.NoError(t, filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || path.Base(path.Dir(name)) != "scripts" {
				return err
			}
			text, err := os.ReadFile(name)
			files[name] = string(text)
			return err
		}))
	}
	require.Greater(t, len(files), 20)
	return files
}

// scriptMethods are the methods of a host that take a script after the context,
// and engine.Script, which takes it after its purpose.
var scriptMethods = []string{"script", "askScript", "runScript", "converse", "Script"}

// shellTexts returns the texts after "sh", "-c", those given to scriptMethods, and those of a scriptCall.
func shellTexts(file *ast.File) []ast.Expr {
	var list []ast.Expr
	words := func(args []ast.Expr) {
		for i := 0; i+2 < len(args); i++ {
			if literal(args[i]) == "sh" && literal(args[i+1]) == "-c" {
				list = append(list, args[i+2])
			}
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CompositeLit:
			words(n.Elts)
			if name(n.Type) == "scriptCall" {
				list = append(list, n.Elts[0].(*ast.KeyValueExpr).Value)
			}
		case *ast.CallExpr:
			words(n.Args)
			if sel, ok := n.Fun.(*ast.SelectorExpr); ok && slices.Contains(scriptMethods, sel.Sel.Name) && len(n.Args) > 1 {
				list = append(list, n.Args[1])
			}
		}
		return true
	})
	return list
}

// embeddedScripts returns the variables of a file that hold scripts, each with what it
// is made of.
func embeddedScripts(file *ast.File) map[string][]ast.Expr {
	found := map[string][]ast.Expr{}
	for _, d := range file.Decls {
		g, ok := d.(*ast.GenDecl)
		if !ok || g.Tok != token.VAR {
			continue
		}
		for _, spec := range g.Specs {
			if v := spec.(*ast.ValueSpec); len(v.Values) == 1 {
				if made := parts(v.Values[0]); slices.ContainsFunc(made, func(e ast.Expr) bool { return scriptFile(e) != "" }) {
					found[v.Names[0].Name] = made
				}
			}
		}
	}
	return found
}

// parts returns what is joined by +.
func parts(e ast.Expr) []ast.Expr {
	if b, ok := e.(*ast.BinaryExpr); ok {
		return append(parts(b.X), parts(b.Y)...)
	}
	return []ast.Expr{e}
}

// scriptFile returns the file that a call of package script reads, "" for anything else.
func scriptFile(e ast.Expr) string {
	if call, ok := e.(*ast.CallExpr); ok && len(call.Args) == 2 && strings.HasPrefix(name(call.Fun), "script.") {
		return literal(call.Args[1])
	}
	return ""
}

// name returns what an identifier is called, "" for anything else.
func name(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return name(e.X) + "." + e.Sel.Name
	}
	return ""
}

// qualified returns a name of the file's package as other packages write it.
func (s source) qualified(id string) string {
	if strings.Contains(id, ".") {
		return id
	}
	return path.Base(s.dir()) + "." + id
}

// assigned returns what a file gives a value, takes the address of, or hides by a
// parameter of the same name.
func assigned(file *ast.File) []string {
	var names []string
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, e := range n.Lhs {
				names = append(names, name(e))
			}
		case *ast.UnaryExpr:
			if n.Op == token.AND {
				names = append(names, name(n.X))
			}
		case *ast.Field:
			for _, id := range n.Names {
				names = append(names, id.Name)
			}
		}
		return true
	})
	return names
}

// constantNames returns the names of all constants in a file.
func constantNames(file *ast.File) []string {
	var names []string
	for _, d := range file.Decls {
		if g, ok := d.(*ast.GenDecl); ok && g.Tok == token.CONST {
			for _, spec := range g.Specs {
				for _, id := range spec.(*ast.ValueSpec).Names {
					names = append(names, id.Name)
				}
			}
		}
	}
	return names
}
