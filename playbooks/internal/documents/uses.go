package documents

import (
	"slices"

	"certbook/schema"
	"certbook/schema/lazy"
)

// This file finds the variables that documents use before they are compiled, by searching their texts.

// textsOf returns the texts in which a playbook names the variables that it uses.
func textsOf(book *schema.Playbook) []string {
	texts := []string{string(book.Source.Data)}
	for _, name := range controlVariables(book) {
		texts = append(texts, "vars."+name)
	}
	return texts
}

// usedBy returns the variables that some texts use, and those that their values use.
func usedBy(texts []string, vars map[string]schema.Value) map[string]schema.Value {
	used := map[string]schema.Value{}
	if len(vars) == 0 {
		return used
	}
	for texts = slices.Clone(texts); len(texts) > 0; texts = texts[1:] {
		for _, use := range variableUse().FindAllStringSubmatch(texts[0], -1) {
			if v, ok := vars[use[1]]; ok && used[use[1]].Node == nil {
				used[use[1]], texts = v, append(texts, v.String())
			}
		}
	}
	return used
}

var variableUse = lazy.Regexp(`\bvars\??\.(\w+)`)
