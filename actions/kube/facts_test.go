package kube

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFacts: a backported fix counts from the patch releases that have it.
func TestFacts(t *testing.T) {
	for v, want := range map[string]bool{
		"v1.23.17": false, "v1.24.10": false, "v1.24.11": true, "v1.24.17": true, "v1.25.0": false, "v1.25.6": false, "v1.25.7": true,
		"v1.26.0": false, "v1.26.1": false, "v1.26.2": true, "v1.27.0": true, "v1.37.2": true, "v2.0.0": true,
	} {
		require.Equal(t, want, version(t, v).Has(KubeletClientReread), v)

		api := manifest(t, APIServer)
		api.Image = "registry.k8s.io/kube-apiserver:" + v
		for _, r := range api.Reads() {
			if r.Flag == "kubelet-client-certificate" {
				require.Equal(t, want, r.Live, v)
			}
		}
	}
	require.False(t, version(t, "v1.28.15").Has(SuperAdminConf))
	require.True(t, version(t, "v1.29.0").Has(SuperAdminConf))
	require.False(t, Version{}.Has(KubeconfigsRenewed), "of an unknown version nothing is promised")
	require.Equal(t, "1.24", KubeletClientReread.Since())
}

// TestSourcesPage checks that docs/development/failures.md matches the table.
func TestSourcesPage(t *testing.T) {
	var table strings.Builder
	for _, f := range facts {
		var since []string
		for _, r := range f.since {
			since = append(since, strings.TrimSuffix(fmt.Sprintf("1.%d.%d", r.minor, r.patch), ".0"))
		}
		require.NotEmpty(t, since)
		fmt.Fprintf(&table, "| %s | %s | %s |\n", strings.Join(since, ", "), f.what, f.source)
	}
	page, err := os.ReadFile("../../docs/development/failures.md")
	require.NoError(t, err)
	require.Contains(t, string(page), "| --- | --- | --- |\n"+table.String()+"\n", "copy this table into docs/development/failures.md")
}

// TestVersionNumbersAreFacts checks that other files have no version numbers, in texts or in
// comparisons with a part of a version.
func TestVersionNumbersAreFacts(t *testing.T) {
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	for _, file := range files {
		if file == "facts.go" || strings.HasSuffix(file, "_test.go") {
			continue
		}
		set := token.NewFileSet()
		f, err := parser.ParseFile(set, file, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		ast.Inspect(f, func(n ast.Node) bool {
			if n != nil {
				require.Empty(t, versionNumber(n), "%s: make it a fact in facts.go", set.Position(n.Pos()))
			}
			return true
		})
	}
	for code, want := range map[string]string{
		`"not before 1.24"`: "1.24", `"such as v1.34.3"`: "", `"127.0.0.1:2381"`: "", `v.Minor >= 29`: "29", `29 > v.Minor`: "29", `v.Major != 1`: "", `d < 29`: "",
	} {
		e, err := parser.ParseExpr(code)
		require.NoError(t, err)
		require.Equal(t, want, versionNumber(e), code)
	}
}

var minorVersion = regexp.MustCompile(`(?:^|[^\d.])(1\.\d\d)(?:$|[^\d.]|\.$|\.\D)`)

// versionNumber returns the minor version number in a text or comparison, or "".
func versionNumber(n ast.Node) string {
	switch n := n.(type) {
	case *ast.BasicLit:
		if m := minorVersion.FindStringSubmatch(n.Value); n.Kind == token.STRING && m != nil {
			return m[1]
		}
	case *ast.BinaryExpr:
		for _, pair := range [][2]ast.Expr{{n.X, n.Y}, {n.Y, n.X}} {
			part, ok := pair[0].(*ast.SelectorExpr)
			number, literal := pair[1].(*ast.BasicLit)
			if ok && literal && (part.Sel.Name == "Minor" || part.Sel.Name == "Patch") {
				return number.Value
			}
		}
	}
	return ""
}
