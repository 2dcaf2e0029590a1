package schema

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"certbook/schema/lazy"
)

// This file rewrites a task of Ansible as a step. An error shows the result, and the compiler looks for further
// mistakes in it, so that its author learns of them all at once. It is never run.

// counterpart is the step for some modules of Ansible.
type counterpart struct {
	modules string
	needs   string // The task must have this argument, written NAME or NAME=VALUE.
	action  string
	with    string // $NAME stands for an argument of the module. Those that are not named here stay as they are.
}

// counterparts is searched from the top. The text after a module's name counts as its argument cmd.
var counterparts = []counterpart{
	{"debug", "var", "print", `{message: '{{ $var }}'}`},
	{"debug", "", "print", `{message: $msg}`},
	{"command", "", "run-command", `{argv: $cmd}`},
	{"shell raw", "", "run-command", `{argv: [sh, -c, $cmd]}`},
	{"copy", "content", "write-file", `{text: $content}`},
	{"copy", "remote_src=true", "copy-file", `{}`},
	{"copy", "", "copy-file", `{from: controller}`},
	{"fetch", "flat=true", "copy-file", `{to: controller}`},
	{"fetch", "", "copy-file", `{to: controller, src: $src, dest: '$dest/{{ inventory_hostname }}$src'}`},
	{"template", "", "write-file", `{text: {include: $src}}`},
	{serviceModules, "state=restarted", "restart-service", `{}`},
	{serviceModules, "state=reloaded", "restart-service", `{reload: true}`},
	{serviceModules, "state=started", "run-command", `{argv: [systemctl, start, $name]}`},
	{serviceModules, "state=stopped", "run-command", `{argv: [systemctl, stop, $name]}`},
	{"file", "state=directory", "run-command", `{argv: [install, -d, --mode=$mode, --owner=$owner, --group=$group, $path]}`},
	{"file", "state=absent", "run-command", `{argv: [rm, -rf, --, $path]}`},
	{"stat", "", "run-command", `{argv: [test, -e, $path], read_only: true, failed_when: rc > 1}`},
	{"slurp", "", "run-command", `{argv: [cat, $src], read_only: true}`},
	{"pause", "seconds", "run-command", `{argv: [sleep, $seconds], harmless: true}`},
	{"pause", "prompt", "confirm", `{message: $prompt}`},
	{"uri", "method", "http-request", `{method: $method, status: $status_code}`},
	{"uri", "", "http-request", `{method: GET, status: $status_code}`},
	{"wait_for", "host", "wait-for", `{port: '$host:$port', within: '${timeout}s'}`},
	{"wait_for", "port", "wait-for", `{port: '127.0.0.1:$port', within: '${timeout}s'}`},
	{"fail", "", "assert", `{that: false, message: $msg}`},
	{"assert", "", "assert", `{that: '{{ $that }}', message: $fail_msg}`},
}

const serviceModules = "service systemd systemd_service"

// stepKeys has our keys for those of a task that only have another name or place.
var stepKeys = map[string][]string{
	"loop": {"each"}, "with_items": {"each"}, "delegate_to": {"on"}, "run_once": {"once"}, "ignore_errors": {"on_error"},
	"retries": {"retry", "attempts"}, "delay": {"retry", "delay"}, "until": {"retry", "until"},
	"changed_when": {"with", "changed_when"}, "failed_when": {"with", "failed_when"},
}

// stepValues has our values for those of a task, which are written KEY=VALUE.
var stepValues = map[string]string{
	"delegate_to=localhost": "controller", "delegate_to=127.0.0.1": "controller",
	"ignore_errors=true": "warn", "ignore_errors=false": "fail",
}

var (
	// ownAction matches a key that can only be meant as one of our actions.
	ownAction   = lazy.Regexp(`^(?:print|confirm|postpone|[a-z]+(?:-[a-z]+)+)$`)
	commandWord = lazy.Regexp(`(?:\{\{.*?\}\}|\$\{.*?\}|"[^"]*"|'[^']*'|\S)+`)
	quotedPart  = lazy.Regexp(`(\{\{.*?\}\}|\$\{.*?\})|"([^"]*)"|'([^']*)'`)
	notInID     = lazy.Regexp(`^[^a-z]+|[^a-z0-9]+`)
)

// asStep returns an item of a list of steps. If that is written like a task, it reports an error with the same step
// in our form, and returns that form.
func (d *Decoder) asStep(task Value) Value {
	if hasOnlyOurKeys := 2*task.countKeys(keysOfStep...) == len(task.Node.Content); hasOnlyOurKeys {
		return task
	}
	step := newMapping(task)
	step.put(task.text(d.idOfTask(task)), "id")
	var habit Value       // the first key that has another form here
	var rest []*yaml.Node // the keys without a counterpart, with their values
	for key, value := range task.pairs() {
		switch name := key.Node.Value; {
		case slices.Contains(keysOfStep, name):
			step.put(value, name)
		case step.putKeyword(name, value), !task.has("action") && step.putModule(key, value):
			habit = cmp.Or(habit, key)
		default:
			rest = append(rest, key.Node, value.Node)
		}
	}
	if habit.Node == nil || !step.has("action") {
		return task
	}
	step = d.withOurExpressions("", step)
	reason := "that is Ansible's"
	if ownAction().MatchString(habit.Node.Value) {
		reason = "write action: " + habit.Node.Value + ", and its arguments in with"
	}
	d.Add(habit.Pos(), "unknown key %q; %s; the same step here is:\n    - %s", habit.Node.Value, reason, step.inOneLine())
	step.Node.Content = append(step.Node.Content, rest...) // Each of these gets an error of its own.
	return step
}

var keysOfStep = strings.Fields("id name action with each on when retry timeout once on_error")

// idOfTask returns an id for a task, and notes it as the step that has the task's registered result.
func (d *Decoder) idOfTask(task Value) string {
	register := task.textAt("register")
	title := strings.ToLower(cmp.Or(register, task.textAt("name")))
	id := strings.Trim(notInID().ReplaceAllString(title, "_"), "_")
	if id == "" || slices.Contains(d.taskIDs, id) {
		id = fmt.Sprintf("%s_%d", cmp.Or(id, "step"), len(d.taskIDs)+1)
	}
	id = cmp.Or(task.textAt("id"), id)
	d.taskIDs = append(d.taskIDs, id)
	if d.registered == nil {
		d.registered = map[string]string{}
	}
	d.registered[register] = id
	return id
}

// putKeyword adds our form of a task's keyword to a step, and reports whether there is one.
func (v Value) putKeyword(name string, value Value) bool {
	value = value.withOurBoolean()
	setting := name + "=" + value.Node.Value
	switch {
	case name == "register", name == "become":
	case name == "args":
		v.put(value, "with")
	case setting == "changed_when=false":
		v.put(value.text("true").withOurBoolean(), "with", "read_only")
	case name == "delay":
		v.put(value.text(strings.TrimSuffix(value.Node.Value, "s")+"s"), stepKeys[name]...)
	case stepValues[setting] != "":
		v.put(value.text(stepValues[setting]), stepKeys[name]...)
	case stepKeys[name] != nil:
		v.put(value, stepKeys[name]...)
	default:
		return false
	}
	return true
}

// putModule adds the action and the arguments for a module to a step, and reports whether it knows them.
func (v Value) putModule(key, value Value) bool {
	module := key.Node.Value[strings.LastIndex(key.Node.Value, ".")+1:]
	args := argumentsOfModule(module, value)
	fits := func(c counterpart) bool {
		name, want, _ := strings.Cut(c.needs, "=")
		hasArgument := name == "" || args.has(name) && strings.HasPrefix(args.textAt(name), want)
		return hasArgument && slices.Contains(strings.Fields(c.modules), module)
	}
	found := counterpart{action: module, with: "{}"}
	if i := slices.IndexFunc(counterparts, fits); i >= 0 {
		found = counterparts[i]
	} else if !ownAction().MatchString(module) {
		return false
	}
	v.put(key.text(found.action), "action")

	var pattern yaml.Node
	_ = yaml.Unmarshal([]byte(found.with), &pattern) // A test reads all counterparts.
	selector, _, _ := strings.Cut(found.needs, "=")
	used := map[string]bool{selector: true}
	with, _ := fill(pattern.Content[0], args, used)
	for name, argument := range args.pairs() {
		if !used[name.Node.Value] {
			with.put(argument, name.Node.Value)
		}
	}
	v.put(with, "with")
	return true
}

// argumentsOfModule returns them as a mapping. Ansible also takes a command line, or a text such as "name=a state=b".
func argumentsOfModule(module string, value Value) Value {
	args := newMapping(value)
	for name, argument := range value.pairs() {
		args.put(argument.withOurBoolean(), name.Node.Value)
	}
	if slices.Contains([]string{"command", "shell", "raw"}, module) && value.isScalar() {
		args.put(value, "cmd")
	} else {
		for _, word := range value.words().Items() {
			name, text, _ := strings.Cut(word.Node.Value, "=")
			args.put(value.text(text).withOurBoolean(), name)
		}
	}
	if line, found := args.lookup("cmd"); found && module == "command" {
		args.put(line.words(), "cmd")
	}
	return args
}

// fill returns a pattern with the arguments in the place of their names, and notes those names as used. It leaves out
// each part whose argument is missing; for a text, isComplete is then false.
func fill(pattern *yaml.Node, args Value, used map[string]bool) (filled Value, isComplete bool) {
	isComplete = true
	var whole Value // The pattern is only the name of this argument, which then keeps its type.
	filled = args.text(os.Expand(pattern.Value, func(name string) string {
		argument, found := args.lookup(name)
		used[name], isComplete = true, isComplete && found
		if pattern.Value == "$"+name {
			whole = argument
		}
		return argument.asCondition()
	}))
	filled.Node.Kind, filled.Node.Tag = pattern.Kind, pattern.Tag
	for _, child := range pattern.Content {
		if part, ok := fill(child, args, used); ok {
			filled.Node.Content = append(filled.Node.Content, part.Node)
		} else if pattern.Kind == yaml.MappingNode {
			filled.Node.Content = filled.Node.Content[:len(filled.Node.Content)-1] // Its key goes too.
		}
	}
	return cmp.Or(whole, filled), isComplete
}
