package schema

import (
	"fmt"

	"certbook/schema/display"
)

// refuseOther adds an error if a document is clearly of another kind than the one that is wanted. Otherwise every
// key of the document would be an error. The first case that applies decides.
func refuseOther(top Value, want string, d *Diagnostics) bool {
	hasPlays, hasHosts := top.has("plays"), top.has("hosts")
	hasNeither := !hasPlays && !hasHosts
	looksLikeFleet := hasNeither && top.hasItemWith("clusters", "inventory")
	looksLikeInventory := hasHosts && !hasPlays
	looksLikePlaybook := !hasHosts && top.hasItemWith("plays", "steps")

	// Overlays and lists of steps both have the key steps, and the steps of both may have an action.
	hasKeysOfOverlay := top.has("name") || top.has("vars") || top.has("insert")
	looksLikeSteps := hasNeither && !hasKeysOfOverlay && top.hasItemWith("steps", "action")
	changesSteps := top.has("steps") && want != listOfSteps
	looksLikeOverlay := hasNeither && (changesSteps || top.has("insert"))
	insertsUnderSteps := top.hasItemWith("steps", "before") || top.hasItemWith("steps", "after")

	var kind, hint string
	switch {
	case top.has("apiVersion") && top.has("kind"):
		name, _ := top.lookup("kind")
		kind = fmt.Sprintf("a Kubernetes document (%s)", display.Line(name.String()))
	case looksLikeFleet && want != KindFleet:
		kind, hint = "a fleet", "use it with certbook fleet"
	case looksLikeInventory && want != KindInventory:
		kind, hint = "an inventory", "use it with -i"
	case insertsUnderSteps && want == KindOverlay:
		d.Add(top.keyPos("steps"), "steps of an overlay only changes the playbook's steps; to add some, write insert: [{before: STEP, steps: [...]}]")
		return true
	case looksLikeSteps && want != listOfSteps && want != KindOverlay:
		kind, hint = "a "+listOfSteps, "include it in a playbook or an overlay"
	case looksLikePlaybook && want != KindPlaybook:
		kind, hint = "a playbook", "run it: certbook run FILE"
	case looksLikeOverlay && want != KindOverlay:
		kind, hint = "an overlay", "use it with -f"
	default:
		return false
	}
	if want == KindPlaybook && top.hasItemWith("steps", "action") && !top.has("insert") {
		hint += "; a playbook has its steps below plays, as in plays: [{name: mine, hosts: masters, steps: [...]}]"
	}
	d.Add(top.Pos(), "this is %s, not %s", kind, withArticle(want)).Hint = hint
	return true
}

// listOfSteps is what messages call a file with steps that playbooks include.
const listOfSteps = "list of steps"

func withArticle(kind string) string {
	switch kind {
	case KindPlaybook, KindFleet, listOfSteps:
		return "a " + kind
	}
	return "an " + kind
}
