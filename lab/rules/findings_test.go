package rules_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFindingsPage checks that docs/findings.md lists the codes that the source has. With CERTBOOK_UPDATE=1 it writes the page.
func TestFindingsPage(t *testing.T) {
	const file = "docs/findings.md"
	source, err := parser.ParseFile(token.NewFileSet(), "actions/internal/model/codes/codes.go", nil, parser.ParseComments)
	require.NoError(t, err)
	page := `# Codes of findings

A finding is a problem on a host. Its text says what is wrong and what to do, and may change between releases. Its code, in the JSON of a check or a run,
never changes, so let your scripts and alerts use that. A finding with none of these codes has the name of the action that reported it.
`
	for _, decl := range source.Decls {
		group := decl.(*ast.GenDecl)
		page += "\n" + group.Doc.Text() + "\n| code | meaning |\n|---|---|\n"
		for _, spec := range group.Specs {
			code := spec.(*ast.ValueSpec)
			require.NotNil(t, code.Comment, "explain %s in a comment behind it", code.Names[0])
			page += fmt.Sprintf("| `%s` | %s |\n", strings.Trim(code.Values[0].(*ast.BasicLit).Value, `"`), strings.TrimSpace(code.Comment.Text()))
		}
	}
	if os.Getenv("CERTBOOK_UPDATE") != "" {
		require.NoError(t, os.WriteFile(file, []byte(page), 0o644))
	}
	committed, err := os.ReadFile(file)
	require.NoError(t, err)
	require.True(t, page == string(committed), "%s is stale; run: make schemas", file)
}
