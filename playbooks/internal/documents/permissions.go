package documents

import (
	"maps"
	"slices"
	"strings"

	"certbook/schema"
)

// A permission is a variable with which an operator allows one command what it would otherwise refuse. It works with
// every playbook and overlay, because nobody should have to edit documents in an incident.
const (
	ignoreWindow = "ignore_window" // The run passes all maintenance windows.
	changeIssuer = "change_issuer" // The cluster's CA may sign in place of another issuer.
)

// permissions are those that actions read. The engine reads restart_anyway itself, so that needs no declaration.
var permissions = []string{ignoreWindow, changeIssuer}

// ignoresWindows reports whether the command sets ignore_window to true, with --set or --vars.
func (l *Loaded) ignoresWindows() bool {
	value, isSet := l.set[ignoreWindow]
	return isSet && isWrittenTrue(value)
}

func isWrittenTrue(value schema.Value) bool {
	return value.Node.Tag == "!!bool" && strings.EqualFold(value.Node.Value, "true")
}

// withPermissions returns the playbook to compile. It declares each permission that the command sets, unless the
// documents have a variable of this name themselves.
func (l *Loaded) withPermissions() *schema.Playbook {
	playbook := l.Playbook
	for _, name := range permissions {
		_, isSet := l.set[name]
		_, isDeclared := playbook.Vars[name]
		setsIt := func(overlay *schema.Overlay) bool { return overlay.Vars[name].Node != nil }
		if !isSet || isDeclared || slices.ContainsFunc(slices.Concat(l.site, l.overlays), setsIt) {
			continue
		}
		defaults, _ := schema.ParseSet([]string{name + "=false"}) // This assignment is valid.
		extended := *playbook
		extended.Vars = map[string]schema.Variable{name: {Type: "boolean", Default: defaults[name]}}
		maps.Copy(extended.Vars, playbook.Vars)
		playbook = &extended
	}
	return playbook
}
