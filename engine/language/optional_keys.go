package language

import (
	"maps"
	"slices"

	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/types"
)

// optionalKeys lets an expression read a key that an item or a variable lacks, as in item.mode ?? "0644". The type of
// such a mapping comes from its present value, so it does not have the keys that nobody has set.
type optionalKeys struct{ *nameChecker }

// Visit implements ast.Visitor.
func (c optionalKeys) Visit(node *ast.Node) {
	member, ok := (*node).(*ast.MemberNode)
	if !ok || !c.optional[member] {
		return
	}
	if path, last := c.chain(member); isKeyOfUser(path) {
		c.Types = c.withKey(c.Types, path, last)
	}
}

// isKeyOfUser reports whether a path leads into an item, or into the value of a variable.
func isKeyOfUser(path []string) bool {
	if len(path) > 1 && path[0] == Item {
		return true
	}
	vars := slices.Index(path, "vars")
	return vars >= 0 && len(path) > vars+2
}

// withKey returns a copy of a type that has the last name of a path. It warns if that name looks misspelled.
func (c optionalKeys) withKey(mapping types.Map, path []string, last ast.Node) types.Map {
	name := path[0]
	mapping = maps.Clone(mapping)
	if len(path) > 1 {
		for _, key := range []string{name, types.Extra} { // expr gets the type of a host from the latter.
			if inner, ok := mapping[key].(types.Map); ok {
				mapping[key] = c.withKey(inner, path[1:], last)
			}
		}
		return mapping
	}
	if mapping[name] != nil || mapping[types.Extra] != nil {
		return mapping
	}
	if hint := schema.Suggest(name, slices.Sorted(maps.Keys(mapping))); hint != "" && c.Warn != nil {
		at := c.at(byteIndex(c.text, last.Location().From))
		c.Warn(display.Message("%s: the key %q is not set%s", at, name, hint))
	}
	mapping[name] = types.Any
	return mapping
}
