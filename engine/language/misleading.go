package language

import (
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"

	"gopkg.in/yaml.v3"
)

// Some texts are valid, but almost certainly do not do what their author expects.

var (
	braces = lazy.Regexp(`\{\{-?\s*([^{}]*?)\s*-?\}\}`)

	// ownName matches a name of our expressions. In a Go template, a field begins with a dot and a variable with $.
	ownName = lazy.Regexp(`(^|[\s(\[,])((host|hosts|groups|vars|steps|run|change|item)[.\[]|item$)`)

	// jinjaVariable matches a name that may be followed by fields and filters.
	jinjaVariable = lazy.Regexp(`^([A-Za-z_]\w*)((?:\.\w+)*)\s*(\|.*)?$`)

	positionalParameter = lazy.Regexp(`^\d$`)
	environmentLookup   = lazy.Regexp(`\{\{\s*lookup\(\s*["'](ansible\.builtin\.)?env["']`)

	weekdayOrder = lazy.Regexp(`[<>]=?\s*["'](Mon|Tue|Wed|Thu|Fri|Sat|Sun)([a-z]*day)?[ "']`)
)

// goTemplateWords can stand alone in a Go template.
var goTemplateWords = []string{"end", "else", "break", "continue", "nil", "true", "false", "print", "println", "now"}

// hostSpellings are our expressions for the names that other tools have for the host.
var hostSpellings = map[string]string{
	"host": "host.name", "hostname": "host.name", "inventory_hostname": "host.name", "ansible_hostname": "host.name",
	"ansible_host": "host.addr", "group_names": "host.groups", "hostvars": "hosts",
}

// Misleading returns a warning for each text in a value that is written as in Ansible, such as {{ host.name }}, or
// that orders names of weekdays. Go templates, such as {{.State}} for docker or kubectl, get no warning.
func Misleading(v schema.Value) (warnings []string) {
	if v.Node == nil || v.Secret() {
		return nil
	}
	if v.Node.Kind != yaml.ScalarNode {
		for _, child := range v.Node.Content {
			warnings = append(warnings, Misleading(schema.Value{Node: child, Source: v.Source})...)
		}
		return warnings
	}
	if !strings.Contains(v.Node.Value, "{") {
		return nil
	}
	pieces, _ := Split(v.Node.Value)
	for _, p := range pieces {
		if p.isCode {
			warnings = append(warnings, MisleadingExpression(p.code, v.Pos())...)
		}
		if isNumber := p.isCode && positionalParameter().MatchString(p.code); isNumber && len(pieces) > 1 {
			warnings = append(warnings, display.Message("%s: ${%s} is replaced by that number; for the argument of a script, write $${%[2]s}", v.Pos(), p.code))
		}
		if environmentLookup().MatchString(p.literal) {
			warnings = append(warnings, display.Message("%s: lookup is not replaced, and stays in the text; %s", v.Pos(), environmentHint))
		}
		for _, match := range braces().FindAllStringSubmatch(p.literal, -1) {
			if ours := ourSpelling(match[1]); ours != "" {
				warnings = append(warnings, display.Message("%s: %s is not replaced, and stays in the text; write ${%s}", v.Pos(), match[0], ours))
			}
		}
	}
	return warnings
}

// MisleadingExpression returns a warning if an expression orders names of weekdays, which compare by the alphabet.
func MisleadingExpression(code string, at schema.Pos) []string {
	if !strings.ContainsAny(code, "<>") || !weekdayOrder().MatchString(code) {
		return nil
	}
	return []string{display.Message("%s: this compares names of weekdays by the alphabet, so Mon is between Fri and Sat; "+
		"use the action maintenance-window", at)}
}

// ourSpelling returns our expression for what stands between {{ and }}, or "" if it may be a Go template.
func ourSpelling(inside string) string {
	if ownName().MatchString(inside) {
		return inside
	}
	match := jinjaVariable().FindStringSubmatch(inside)
	if match == nil || slices.Contains(goTemplateWords, match[1]) {
		return ""
	}
	name := match[1] + match[2]
	if ours, known := hostSpellings[name]; known {
		return ours
	}
	if name == Item {
		return name
	}
	if slices.Contains([]string{".stdout", ".stderr", ".rc"}, match[2]) {
		return "steps.ID" + match[2]
	}
	return "vars." + name
}
