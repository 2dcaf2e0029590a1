package schema

import (
	"cmp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"certbook/schema/lazy"
)

// This file builds the values of the step that stands for a task. Each has the position of what it was made from.

var (
	jinja = lazy.Regexp(`\{\{\s*([A-Za-z_('"].*?)\s*\}\}`)

	// nameInExpression matches a text in quotes, or a name together with what shows that it is no variable.
	nameInExpression = lazy.Regexp(`"[^"]*"|'[^']*'|(?:[.#]|\|\|?\s*|\bis (?:not )?)?\b[A-Za-z_]\w*\(?`)
	reservedName     = lazy.Regexp(`^(?:and|or|not|in|if|else|end|contains|matches|startsWith|endsWith|nil|(?i:true|false)|` +
		`item|change|vars|steps|hosts?|groups|run|rc|stdout|stderr)$`)

	resultOfStep = lazy.Regexp(`\bsteps\.\w+\.(rc|stdout|stderr)\b`)
	resultOfStat = lazy.Regexp(`\b(steps\.\w+)\.stat\.exists\b`)
	comparedText = lazy.Regexp(`\b((?:steps\.\w+\.)?stdout)( [=!]= )`)
)

// ourNames has our spelling of the variables that Ansible provides.
var ourNames = map[string]string{
	"inventory_hostname": "host.name", "ansible_hostname": "host.name", "ansible_host": "host.addr",
	"group_names": "host.groups", "hostvars": "hosts",
}

// withOurExpressions returns a copy of the value at a key in which names and braces are ours. Tests and filters stay,
// because the compiler says what to write for those.
func (d *Decoder) withOurExpressions(key string, v Value) Value {
	switch key {
	case "when", "until":
		return v.text(d.ourExpression(jinja().ReplaceAllString(v.asCondition(), "$1")))
	case "changed_when", "failed_when":
		return v.text(resultOfStep().ReplaceAllString(d.ourExpression(v.asCondition()), "$1"))
	}
	ours := v.text(jinja().ReplaceAllStringFunc(v.Node.Value, func(braces string) string {
		return "${" + d.ourExpression(strings.Trim(braces, "{ }")) + "}"
	}))
	ours.Node.Kind, ours.Node.Tag = v.Node.Kind, v.Node.Tag
	for i, child := range v.Node.Content {
		key := ""
		if isKey(v.Node, i-1) {
			key = v.Node.Content[i-1].Value
		}
		ours.Node.Content = append(ours.Node.Content, d.withOurExpressions(key, Value{child, v.Source}).Node)
	}
	return ours
}

// ourExpression puts "steps." or "vars." in front of the names that Ansible writes alone.
func (d *Decoder) ourExpression(code string) string {
	code = nameInExpression().ReplaceAllStringFunc(code, func(name string) string {
		if id := d.registered[name]; id != "" {
			return "steps." + id
		}
		if !varName.MatchString(name) || reservedName().MatchString(name) {
			return name
		}
		return cmp.Or(ourNames[name], "vars."+name)
	})
	code = comparedText().ReplaceAllString(code, "trim($1)$2") // Ansible removes the last line break of an output.
	return resultOfStat().ReplaceAllString(code, "($1.rc == 0)")
}

// asCondition returns the text of a scalar, or joins a list of conditions.
func (v Value) asCondition() string {
	var parts []string
	for _, item := range v.Items() {
		parts = append(parts, item.Node.Value)
	}
	if len(parts) < 2 {
		return strings.Join(parts, "")
	}
	return "(" + strings.Join(parts, ") && (") + ")"
}

// text returns a text with the position of v.
func (v Value) text(text string) Value {
	return Value{&yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text, Line: v.Node.Line, Column: v.Node.Column}, v.Source}
}

// textAt returns the text at a key of a mapping, or "".
func (v Value) textAt(key string) string {
	found, _ := v.entry(key)
	return found.value.asCondition()
}

func newMapping(at Value) Value {
	return Value{&yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: at.Node.Line, Column: at.Node.Column}, at.Source}
}

// put sets the value at a path of keys in a mapping. A mapping is merged with the one that is there.
func (v Value) put(value Value, path ...string) {
	if value.Node.Kind == yaml.MappingNode {
		for key, inner := range value.pairs() {
			v.put(inner, append(slices.Clip(path), key.Node.Value)...)
		}
		return
	}
	for _, key := range path {
		if v.Node.Kind != yaml.MappingNode {
			*v.Node = *newMapping(value).Node
		}
		if !v.has(key) {
			v.Node.Content = append(v.Node.Content, value.text(key).Node, newMapping(value).Node)
		}
		v, _ = v.lookup(key)
	}
	*v.Node = *value.Node
}

// words splits a command line into a list, and removes the quotes as a shell would.
func (v Value) words() Value {
	list := newMapping(v)
	list.Node.Kind, list.Node.Tag = yaml.SequenceNode, "!!seq"
	for _, word := range commandWord().FindAllString(v.Node.Value, -1) {
		list.Node.Content = append(list.Node.Content, v.text(quotedPart().ReplaceAllString(word, "$1$2$3")).Node)
	}
	return list
}

// withOurBoolean returns true for yes, false for no, and any other value as it is.
func (v Value) withOurBoolean() Value {
	ours := map[string]string{"yes": "true", "true": "true", "no": "false", "false": "false"}[strings.ToLower(v.Node.Value)]
	if ours == "" {
		return v
	}
	boolean := v.text(ours)
	boolean.Node.Tag = "!!bool"
	return boolean
}

// inOneLine returns a value as YAML for a message.
func (v Value) inOneLine() string {
	flow := withoutStyle(v.Node)
	flow.Style = yaml.FlowStyle
	text, _ := yaml.Marshal(flow) // What was parsed can be written again.
	line, _ := Redact("", strings.TrimSpace(string(text)))
	return line
}
