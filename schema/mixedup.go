package schema

import (
	"fmt"

	"certbook/schema/display"
)

// refuseOther adds an error if a document is clearly of another kind than the one that was
// expected: playbook, overlay, inventory or list of steps. Otherwise every key of it would be an error.
func refuseOther(top Value, want string, d *Diagnostics) bool {
	has := func(key string) bool { _, ok := top.lookup(key); return ok }
	hasItem := func(list, key string) bool { _, ok := top.itemWith(list, key); return ok }
	mayBeOverlay := want == "overlay" || has("name") || has("vars") || has("insert") // Its steps may have an action, too.
	var kind, use string
	switch {
	case has("apiVersion") && has("kind"):
		name, _ := top.lookup("kind")
		kind = fmt.Sprintf("a Kubernetes document (%s)", display.Line(name.String()))
	case hasItem("clusters", "inventory") && !has("hosts") && !has("plays") && want != KindFleet:
		kind, use = "a fleet", "use it with certbook fleet"
	case has("hosts") && !has("plays") && want != "inventory":
		kind, use = "an inventory", "use it with -i"
	case want == "overlay" && (hasItem("steps", "before") || hasItem("steps", "after")):
		d.Add(top.keyPos("steps"), "steps of an overlay only changes the playbook's steps; to add some, write insert: [{before: STEP, steps: [...]}]")
		return true
	case !has("plays") && !has("hosts") && hasItem("steps", "action") && want != listOfSteps && !mayBeOverlay:
		kind, use = "a "+listOfSteps, "include it in a playbook or an overlay"
	case has("plays") && !has("hosts") && hasItem("plays", "steps") && want != "playbook":
		kind, use = "a playbook", "run it: certbook run FILE"
	case (has("steps") && want != listOfSteps || has("insert")) && !has("plays") && !has("hosts") && want != "overlay":
		kind, use = "an overlay", "use it with -f"
	default:
		return false
	}
	d.Add(top.Pos(), "this is %s, not %s", kind, article(want)).Hint = use
	return true
}

// listOfSteps is what messages call a file with steps that playbooks include.
const listOfSteps = "list of steps"

func article(kind string) string {
	if kind == "playbook" || kind == listOfSteps || kind == KindFleet {
		return "a " + kind
	}
	return "an " + kind
}

// itemWith returns the first item with a key in a list of the document. Only plays of a playbook
// have steps.
func (v Value) itemWith(list, key string) (Value, bool) {
	items, ok := v.lookup(list)
	if !ok {
		return Value{}, false
	}
	for _, item := range items.Items() {
		if _, ok := item.lookup(key); ok {
			return item, true
		}
	}
	return Value{}, false
}
