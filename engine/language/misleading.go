package language

import (
	"slices"
	"strings"

	"certbook/schema/lazy"
)

// This file finds what is written as in Ansible, such as {{ host.name }}, in a text that is not evaluated.

var (
	braces = lazy.Regexp(`\{\{-?\s*([^{}]*?)\s*-?\}\}`)

	// ownName matches a name of our expressions. In a Go template, a field begins with a dot and a variable with $.
	ownName = lazy.Regexp(`(^|[\s(\[,])((host|hosts|groups|vars|steps|run|change|item)[.\[]|item$)`)

	// jinjaVariable matches a name that may be followed by fields and filters.
	jinjaVariable = lazy.Regexp(`^([A-Za-z_]\w*)((?:\.\w+)*)(?:\[.*\][\w.]*)?\s*(\|.*)?$`)

	environmentLookup = lazy.Regexp(`^lookup\(\s*["'](ansible\.builtin\.)?env["']`)

	// goAction matches what only a Go template has between its braces: a field, a variable, or the end of a block.
	goAction = lazy.Regexp(`(^|[\s(])[.$]|^end$`)

	// jinjaCode matches a first operand with a call, an operator or an if after it. Go templates have none of these.
	jinjaCode = lazy.Regexp(`^\(*(\w[\w.]*|"[^"]*"|'[^']*')(?:\(|\s*(?:[+*~]|[=!]=)|\s+(?:[-/%<>]|//|[<>]=|if)\s)`)

	jinjaStatement = lazy.Regexp(`\{%[-+]?\s*(?:(?:end)?(?:if|for|set|raw|macro|block)|elif|else|include)\b[^{}]*%\}`)

	inQuotes = lazy.Regexp(`"[^"]*"`)
)

// goTemplateWords can stand alone in a Go template.
var goTemplateWords = []string{"end", "else", "break", "continue", "nil", "true", "false", "print", "println", "now"}

// hostSpellings are our expressions for the names that other tools have for the host.
var hostSpellings = map[string]string{
	"host": "host.name", "hostname": "host.name", "inventory_hostname": "host.name", "ansible_hostname": "host.name",
	"ansible_host": "host.addr", "group_names": "host.groups", "hostvars": "hosts",
}

// Braces is something between {{ and }} that looks like an expression of Ansible.
type Braces struct {
	Written string // It includes the braces.
	Ours    string // This is our expression for it. It is empty for a lookup in the environment, which has none.

	// IsKnown says that it uses a name of Ansible or of our expressions. Any other name, as in {{instance}}, may be
	// meant for the program that gets the text.
	IsKnown bool
}

// FindBraces returns Ansible's expressions in a text. It leaves out those of Go templates, such as {{.State}} for
// docker or kubectl. hasGoTemplate says whether the text has one of these.
func FindBraces(text string) (found []Braces, hasGoTemplate bool) {
	for _, match := range braces().FindAllStringSubmatch(text, -1) {
		inside := match[1]
		switch ours, isKnown := ourSpelling(inside); {
		case environmentLookup().MatchString(inside):
			found = append(found, Braces{Written: match[0], IsKnown: true})
		case ours != "":
			found = append(found, Braces{Written: match[0], Ours: ours, IsKnown: isKnown})
		case goAction().MatchString(inside):
			hasGoTemplate = true
		}
	}
	return found, hasGoTemplate
}

// FindJinja returns the statements and computations of Ansible's templates in a text, for which FindBraces knows no
// expression of ours.
func FindJinja(text string) []string {
	found := jinjaStatement().FindAllString(text, -1)
	for _, match := range braces().FindAllStringSubmatch(text, -1) {
		code := jinjaCode().FindStringSubmatch(match[1])
		if code == nil || slices.Contains([]string{"if", "else", "range", "with"}, code[1]) { // These begin an action of Go.
			continue
		}
		if known, _ := FindBraces(match[0]); len(known) == 0 {
			found = append(found, match[0])
		}
	}
	return found
}

// ourSpelling returns our expression for what stands between {{ and }}, or "" if it may be a Go template.
func ourSpelling(inside string) (ours string, isKnown bool) {
	if ownName().MatchString(inQuotes().ReplaceAllString(inside, `""`)) {
		return inside, true
	}
	match := jinjaVariable().FindStringSubmatch(inside)
	if match == nil || slices.Contains(goTemplateWords, match[1]) {
		return "", false
	}
	name := match[1] + match[2]
	switch {
	case hostSpellings[name] != "":
		return hostSpellings[name], strings.Contains(name, "_") || name == "hostvars" // Other programs have a host too.
	case name == Item:
		return name, true
	case slices.Contains([]string{".stdout", ".stderr", ".rc"}, match[2]):
		return "steps.ID" + match[2], true
	}
	return "vars." + name, strings.HasPrefix(name, "ansible_")
}
