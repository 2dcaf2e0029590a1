package rules_test

import (
	"go/ast"
	"iter"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// releasedWithInternalType has the fields that stay, because a release has them. Add none.
var releasedWithInternalType = []string{
	"actions/certs.CheckExpiry.Others",
	"actions/certs.Expiry.Trust",
	"actions/certs.Proofs.Cluster",
	"actions/certs/overview.HostCheck.Cluster",
	"actions/files.CopyFile.Controller",
	"actions/kube.Layout.Site",
	"actions/replaced.File.History",
	"actions/undo.UndoRun.Controller",
}

func TestExportedFieldsHavePublicTypes(t *testing.T) {
	var found []string
	for _, s := range sources(t) {
		if isInternal(s.dir()) || s.file.Name.Name == "main" || within(s.dir(), "lab") {
			continue
		}
		for spec := range nodesOf[*ast.TypeSpec](s.file) {
			if body, ok := spec.Type.(*ast.StructType); ok && spec.Name.IsExported() {
				for _, name := range s.exportedWithInternalType(body) {
					found = append(found, s.nameOf(spec.Name)+"."+name)
				}
			}
		}
	}
	require.ElementsMatch(t, releasedWithInternalType, found, "other programs cannot name the type; unexport the field")
}

// exportedWithInternalType returns such fields of a struct, including embedded ones.
func (s source) exportedWithInternalType(body *ast.StructType) (names []string) {
	for _, field := range body.Fields.List {
		for used := range nodesOf[*ast.SelectorExpr](field.Type) {
			if !isInternal(s.nameOf(used)) {
				continue
			}
			if field.Names == nil {
				names = append(names, used.Sel.Name)
			}
			for _, name := range field.Names {
				if name.IsExported() {
					names = append(names, name.Name)
				}
			}
		}
	}
	return slices.Compact(names)
}

func isInternal(name string) bool { return strings.Contains(name, "/internal") }

// nodesOf returns the nodes of one type in a tree.
func nodesOf[T ast.Node](root ast.Node) iter.Seq[T] {
	return func(yield func(T) bool) {
		for node := range ast.Preorder(root) {
			if wanted, ok := node.(T); ok && !yield(wanted) {
				return
			}
		}
	}
}

// nameOf returns DIRECTORY.NAME for a named type or a pointer to one, and otherwise "".
func (s source) nameOf(e ast.Expr) string {
	switch e := ast.Unparen(e).(type) {
	case *ast.StarExpr:
		return s.nameOf(e.X)
	case *ast.IndexExpr:
		return s.nameOf(e.X)
	case *ast.IndexListExpr:
		return s.nameOf(e.X)
	case *ast.Ident:
		return s.dir() + "." + e.Name
	case *ast.SelectorExpr:
		for _, imp := range s.file.Imports {
			dir := strings.TrimPrefix(strings.Trim(imp.Path.Value, `"`), "certbook/")
			name := path.Base(dir)
			if imp.Name != nil {
				name = imp.Name.Name
			}
			if pkg, ok := e.X.(*ast.Ident); ok && pkg.Name == name {
				return dir + "." + e.Sel.Name
			}
		}
	}
	return ""
}
