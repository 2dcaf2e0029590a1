package doubts

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"certbook/schema/display"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/checker"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/types"
)

// A list in a variable may have items of any type, so the compiler accepts every search in it. This file compares the
// type of what is looked for with the items that the list really has.

// search warns of X in LIST if an item has a type that X can never equal. known are the values of X, if the documents
// have them.
func (c comparisons) search(comparison *ast.BinaryNode, known, items []any) {
	if len(items) == 0 {
		return
	}
	wanted := kindOfType(c.typeOf(comparison.Left))
	if wanted == "" {
		return
	}
	found := map[string]bool{} // These are the items that X may equal, as texts.
	for _, item := range items {
		if kindOfType(reflect.TypeOf(item)) == wanted {
			found[fmt.Sprint(item)] = true
		}
	}
	hasKnownScalar := slices.ContainsFunc(known, func(value any) bool { return kindOf(value) != "" })
	for _, item := range items {
		isCheckedByValue := hasKnownScalar && kindOf(item) != "" // See types.
		if item == nil || isCheckedByValue || found[fmt.Sprint(item)] {
			continue
		}
		kind := kindOfType(reflect.TypeOf(item))
		c.neverTrue(display.Message("%s compares a %s with a %s, and these are never equal; %s",
			comparison.String(), wanted, kind, remedy(comparison, wanted, kind)), "")
		return
	}
}

// remedy says how to look for one kind of value in a list that has another.
func remedy(comparison *ast.BinaryNode, wanted, item string) string {
	value, list := comparison.Left.String(), comparison.Right.String()
	switch {
	case item == "mapping":
		return display.Message("choose a key, as in map(%s, .name)", list)
	case item == "list":
		return display.Message("write flatten(%s)", list)
	case wanted == "list":
		return display.Message("write any(%s, # in %s)", value, list)
	case wanted == "mapping":
		return display.Message("choose a key, as in %s.name", value)
	case wanted == "date":
		return display.Message("write %s.Format(%q)", value, time.DateOnly)
	case item == "number" && (wanted == "weekday" || wanted == "month"):
		return display.Message("write int(%s)", value)
	case wanted == "text":
		return display.Message("put the items of the list in quotes")
	}
	return display.Message("write string(%s), and only texts in the list", value)
}

// typeOf returns the type of a node of the expression, which is an interface if only the run knows it.
func (c comparisons) typeOf(node ast.Node) reflect.Type {
	names := types.Map{"host": c.HostType, "rc": types.Int, "stdout": types.String, "stderr": types.String}
	for _, name := range []string{"vars", "steps"} {
		if known := c.HostType[name]; known != nil {
			names[name] = known
		}
	}
	config := conf.New(names)
	config.Strict = false // Any other name may have any type.
	// The checker gives each node its type. It goes on after an error, such as a step that an include has renamed.
	_, _ = checker.Check(c.tree, config)
	return node.Type()
}

// kindOfType returns what messages call the values of a type, or "" if they may be anything.
func kindOfType(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[string]():
		return "text"
	case reflect.TypeFor[int](), reflect.TypeFor[int64](), reflect.TypeFor[uint64](), reflect.TypeFor[float64]():
		return "number"
	case reflect.TypeFor[bool]():
		return "boolean"
	case reflect.TypeFor[time.Weekday]():
		return "weekday"
	case reflect.TypeFor[time.Month]():
		return "month"
	case reflect.TypeFor[time.Time]():
		return "date"
	case reflect.TypeFor[time.Duration]():
		return "duration"
	case reflect.TypeFor[map[string]any]():
		return "mapping"
	}
	if t != nil && t.Kind() == reflect.Slice {
		return "list"
	}
	return ""
}
