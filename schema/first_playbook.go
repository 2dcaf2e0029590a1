package schema

import (
	"cmp"
	"fmt"
	"slices"

	"gopkg.in/yaml.v3"
)

// A first playbook often has several mistakes in its outline. This file reports each, and goes on with what was meant,
// so that the mistakes in the steps are found in the same round.

// firstLines is the beginning of a playbook, for the end of an error.
const firstLines = `a playbook has its steps below plays:
    version: 1
    name: mine
    plays:
      - name: mine
        hosts: masters
        steps:
          - {id: expiry, action: check-expiry}`

// isPlay reports whether a value is a play, in our form or in that of Ansible.
func isPlay(v Value) bool { return v.has("hosts") && v.countKeys("steps", "tasks", "roles") > 0 }

// asPlaybook reports a document that is only a play, or a list of plays. It returns a playbook with these.
func (d *Decoder) asPlaybook(top Value) Value {
	problem := "this is a single play"
	if top.Node.Kind == yaml.SequenceNode {
		problem = "this looks like a playbook of Ansible"
	} else if version, found := top.entry("version"); found { // A play has no such key.
		top.Node.Content = slices.DeleteFunc(top.Node.Content, func(n *yaml.Node) bool { return n == version.key.Node || n == version.value.Node })
	}
	d.Add(top.Pos(), "%s; %s", problem, firstLines).Minor = true
	node := func(kind yaml.Kind, tag, value string) *yaml.Node {
		return &yaml.Node{Kind: kind, Tag: tag, Value: value, Line: top.Node.Line, Column: top.Node.Column}
	}
	text := func(value string) *yaml.Node { return node(yaml.ScalarNode, "!!str", value) }
	book := node(yaml.MappingNode, "!!map", "")
	book.Content = []*yaml.Node{
		text("version"), node(yaml.ScalarNode, "!!int", "1"),
		text("name"), text("mine"),
		text("plays"), top.Node,
	}
	return Value{book, top.Source}
}

// renameTasks reports the key tasks of each play, and reads it as steps.
func (d *Decoder) renameTasks(top Value) {
	plays, _ := top.entry("plays")
	for _, play := range plays.value.Items() {
		if tasks, found := play.entry("tasks"); found && !play.has("steps") {
			d.Add(tasks.key.Pos(), `unknown key "tasks"%s`, insteadOf("tasks", ansibleKeywords)).Minor = true
			tasks.key.Node.Value = "steps"
		}
	}
}

// decodeStep decodes an item of a list of steps. Its mistakes are minor if enough of it is left to compile it.
func (d *Decoder) decodeStep(item Value) Step {
	before := d.Len()
	var step Step
	if d.refuseTask(item) {
		return step
	}
	d.Decode(item, &step)
	if timeout, isSet := item.lookup("timeout"); isSet && !timeout.IsNull() {
		step.TimeoutPos = timeout.Pos()
	}
	if d.Len() == before || step.Action.Value == "" {
		return step
	}
	for _, problem := range d.list[before:] {
		problem.Minor = problem.Pos.Source == item.Source // A text that it includes may have a secret, which no error must quote.
	}
	if step.ID.Value == "" {
		step.ID = Text{Value: fmt.Sprintf("step_%d_%d", item.Node.Line, item.Node.Column), Pos: item.Pos()}
	}
	if cmp.Or(step.When, &Text{}).Value == "" { // The compiler would report it again.
		step.When = nil
	}
	return step
}
