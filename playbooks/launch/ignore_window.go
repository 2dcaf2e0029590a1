package launch

import (
	"maps"
	"slices"
	"strings"

	"certbook/schema"
)

// ignoreWindow is the variable with which an operator gets past all maintenance windows. It works with every playbook
// and overlay, because nobody should have to edit documents in an incident.
const ignoreWindow = "ignore_window"

// ignoresWindows reports whether the command sets ignore_window to true, with --set or --vars.
func (l *loaded) ignoresWindows() bool {
	value, isSet := l.set[ignoreWindow]
	return isSet && isWrittenTrue(value)
}

func isWrittenTrue(value schema.Value) bool {
	return value.Node.Tag == "!!bool" && strings.EqualFold(value.Node.Value, "true")
}

// withIgnoreWindow returns the playbook to compile. If the command sets ignore_window, that playbook declares it,
// unless the documents have a variable of this name themselves.
func (l *loaded) withIgnoreWindow() *schema.Playbook {
	_, isSet := l.set[ignoreWindow]
	_, isDeclared := l.playbook.Vars[ignoreWindow]
	setsIt := func(overlay *schema.Overlay) bool { return overlay.Vars[ignoreWindow].Node != nil }
	if !isSet || isDeclared || slices.ContainsFunc(slices.Concat(l.site, l.overlays), setsIt) {
		return l.playbook
	}
	defaults, _ := schema.ParseSet([]string{ignoreWindow + "=false"}) // This constant is valid.
	playbook := *l.playbook
	playbook.Vars = map[string]schema.Variable{ignoreWindow: {Type: "boolean", Default: defaults[ignoreWindow]}}
	maps.Copy(playbook.Vars, l.playbook.Vars)
	return &playbook
}
