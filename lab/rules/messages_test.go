package rules_test

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// cures says what to do after messages of commands that do not say it themselves.
var cures = map[string]string{
	"cancelled, nothing was changed":            "nothing",
	"interrupted, nothing was changed":          "run it again",
	"interrupted while waiting for another run": "run it again",
	"the demo was interrupted":                  "run it again",
	"could not read the locks of all hosts":     "`certbook ping` says why a host cannot be reached",
	"could not send ...":                        "the lines before it have the reason",
	"the checkpoint was not copied to ...":      "the lines before it have the reason; the run itself has succeeded",
}

// TestMessagesPage checks that docs/messages.md lists the messages that the source code has. With
// CERTBOOK_UPDATE=1 it writes the page.
func TestMessagesPage(t *testing.T) {
	const file = "docs/messages.md"
	page := messagesPage(t)
	if os.Getenv("CERTBOOK_UPDATE") != "" {
		require.NoError(t, os.WriteFile(file, []byte(page), 0o644))
	}
	committed, err := os.ReadFile(file)
	require.NoError(t, err)
	require.True(t, page == string(committed), "%s is stale; run: make schemas", file)
}

func messagesPage(t *testing.T) string {
	findings, commands := map[string]bool{}, map[string]bool{}
	unused := maps.Clone(cures)
	finding := func(what, cure []string) {
		fix := "what the line `fix:` says"
		if len(cure) == 1 && telling(cure[0]) {
			fix = cure[0]
		}
		for _, text := range what {
			if telling(text) {
				findings[row(text, "3", fix)] = true
			}
		}
	}
	command := func(code string, message ast.Expr) {
		what, cure, _ := strings.Cut(strings.Replace(pattern(message), "\nnext: ", "; ", 1), "; ")
		if !telling(what) {
			return
		}
		if own := cures[what]; own != "" {
			cure = own
			delete(unused, what)
		}
		if code == "2" {
			cure = cmp.Or(cure, "correct the command as it says")
		}
		require.NotEmpty(t, cure, "say in the variable cures what to do after this message: %s", what)
		commands[row(what, code, cure)] = true
	}
	for _, s := range sources(t) {
		for _, decl := range s.file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if !ok || f.Body == nil {
				continue
			}
			assigned := assignments(f)
			ast.Inspect(f.Body, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.ReturnStmt:
					if len(n.Results) == 2 && slices.Equal(results(f), []string{"what", "cure"}) {
						finding(texts(n.Results[0], assigned), texts(n.Results[1], assigned))
					}
				case *ast.CompositeLit:
					fields := fieldsOf(n)
					code, fixed := fields["code"].(*ast.BasicLit)
					switch {
					case fields["What"] != nil && fields["Cure"] != nil:
						finding(texts(fields["What"], assigned), texts(fields["Cure"], assigned))
					case fixed && fields["text"] != nil:
						command(code.Value, fields["text"])
					case len(n.Elts) == 1 && fmt.Sprint(n.Type) == "usageError":
						command("2", n.Elts[0])
					case len(n.Elts) == 1 && fmt.Sprint(n.Type) == "refusal":
						command("1", n.Elts[0])
					}
				}
				return true
			})
		}
	}
	require.Empty(t, unused, "no message is like this")
	table := func(rows map[string]bool) string {
		return "| message | exit code | what to do |\n|---|---|---|\n" + strings.Join(slices.Sorted(maps.Keys(rows)), "")
	}
	return `# Messages

What Certbook says if you have to do something, and what that is. ` + "`...`" + ` stands for names, numbers and reasons.
[Exit codes](renewing.md#exit-codes) are on a page of their own, and so are [common mistakes](ssh.md#common-mistakes) with hosts and connections. Errors in
documents name the line and the correction. After a failed run, the lines that begin with ` + "`next:`" + ` say what to do;
[how renewals fail](failures.md) has the reasons.

## Problems on a host

A check, a plan and a run report these with a fix. The exit code is that of a run, which undoes nothing because of them.

` + table(findings) + `
## Commands

` + table(commands) + fleetMessages(t)
}

// results returns the names of a function's results. Those that report a problem are called what
// and cure.
func results(f *ast.FuncDecl) (names []string) {
	if f.Type.Results != nil {
		for _, result := range f.Type.Results.List {
			for _, name := range result.Names {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

// assignments returns what a function assigns to each variable.
func assignments(f *ast.FuncDecl) map[string][]ast.Expr {
	all := map[string][]ast.Expr{}
	ast.Inspect(f.Body, func(n ast.Node) bool {
		if a, ok := n.(*ast.AssignStmt); ok && len(a.Lhs) == len(a.Rhs) {
			for i, left := range a.Lhs {
				if name, ok := left.(*ast.Ident); ok {
					all[name.Name] = append(all[name.Name], a.Rhs[i])
				}
			}
		}
		return true
	})
	return all
}

// texts returns the patterns of an expression, which may be a variable.
func texts(e ast.Expr, assigned map[string][]ast.Expr) []string {
	list := []ast.Expr{e}
	if name, ok := e.(*ast.Ident); ok && assigned[name.Name] != nil {
		list = assigned[name.Name]
	}
	var out []string
	for _, one := range list {
		out = append(out, pattern(one))
	}
	return out
}

// fieldsOf returns the values of a struct literal by field.
func fieldsOf(lit *ast.CompositeLit) map[string]ast.Expr {
	fields := map[string]ast.Expr{}
	for _, e := range lit.Elts {
		if pair, ok := e.(*ast.KeyValueExpr); ok {
			if name, ok := pair.Key.(*ast.Ident); ok {
				fields[name.Name] = pair.Value
			}
		}
	}
	return fields
}

var placeholder = regexp.MustCompile(`%(\[\d\])?[-+#.0-9]*[a-z]|\.{4,}`)

// pattern returns the text that an expression makes, with "..." for what only a run knows.
func pattern(e ast.Expr) string {
	text := "..."
	switch e := e.(type) {
	case *ast.BasicLit:
		if unquoted, err := strconv.Unquote(e.Value); err == nil {
			text = unquoted
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			text = pattern(e.X) + pattern(e.Y)
		}
	case *ast.CallExpr:
		if _, local := e.Fun.(*ast.Ident); local && len(e.Args) == 2 {
			text = pattern(e.Args[0]) // chooses one of two texts
		}
		if f, ok := e.Fun.(*ast.SelectorExpr); ok && slices.Contains([]string{"Sprintf", "Errorf", "New", "Message", "Say"}, f.Sel.Name) && len(e.Args) > 0 {
			text = strings.ReplaceAll(pattern(e.Args[0]), "%%", "%")
		}
	}
	return placeholder.ReplaceAllString(text, "...")
}

// telling reports whether a message has words of its own, not only those of another one.
func telling(text string) bool {
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" .:,;'()", r) })
	return len(words) >= 2
}

func row(message, code, cure string) string {
	cell := strings.NewReplacer("|", `\|`, "\n", " ")
	return fmt.Sprintf("| `%s` | %s | %s |\n", cell.Replace(message), code, cell.Replace(cure))
}
