package documents

import (
	"maps"
	"slices"
	"strings"

	"certbook/schema"
)

// IgnoreWindow is the variable with which an operator gets past all maintenance windows. It works with every playbook
// and overlay, because nobody should have to edit documents in an incident.
const IgnoreWindow = "ignore_window"

// ignoresWindows reports whether the command sets ignore_window to true, with --set or --vars.
func (l *Loaded) ignoresWindows() bool {
	value, isSet := l.set[IgnoreWindow]
	return isSet && isWrittenTrue(value)
}

func isWrittenTrue(value schema.Value) bool {
	return value.Node.Tag == "!!bool" && strings.EqualFold(value.Node.Value, "true")
}

// withIgnoreWindow returns the playbook to compile. If the command sets ignore_window, that playbook declares it,
// unless the documents have a variable of this name themselves.
func (l *Loaded) withIgnoreWindow() *schema.Playbook {
	_, isSet := l.set[IgnoreWindow]
	_, isDeclared := l.Playbook.Vars[IgnoreWindow]
	setsIt := func(overlay *schema.Overlay) bool { return overlay.Vars[IgnoreWindow].Node != nil }
	if !isSet || isDeclared || slices.ContainsFunc(slices.Concat(l.site, l.overlays), setsIt) {
		return l.Playbook
	}
	defaults, _ := schema.ParseSet([]string{IgnoreWindow + "=false"}) // This constant is valid.
	playbook := *l.Playbook
	playbook.Vars = map[string]schema.Variable{IgnoreWindow: {Type: "boolean", Default: defaults[IgnoreWindow]}}
	maps.Copy(playbook.Vars, l.Playbook.Vars)
	return &playbook
}
