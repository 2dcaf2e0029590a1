package schema

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"certbook/schema/lazy"

	"gopkg.in/yaml.v3"
)

// Most authors of playbooks come from Ansible. This file says what to write in place of its modules and keywords.

// habit is what Ansible calls by one of some names, and what to write instead.
type habit struct {
	names   string
	action  string // the one that is closest to a module; "" if there is none
	instead string
}

var ansibleModules = []habit{
	{"debug", "print", `use print, as in with: {message: "${steps.ID.stdout}"}`},
	{"command", "run-command", "use run-command, with each word of the command as an item of argv"},
	{"shell raw script", "run-command", "use run-command, as in with: {argv: [sh, -c, SCRIPT]}; in the script, write a shell's ${NAME} as $${NAME}"},
	{"copy", "copy-file", "use copy-file, with from: controller for a file of this machine; for a text, use write-file"},
	{"fetch", "copy-file", "use copy-file with to: controller; a file with a key also needs secret: true, and a dest below certbook-exchange/"},
	{"template", "write-file", "use write-file with text: {include: FILE}; in that file, write ${vars.NAME} for {{ NAME }}"},
	{"lineinfile blockinfile replace", "write-file", "write the whole file with write-file, or run sed with run-command, after a backup-dir that can restore the file"},
	{"file", "run-command", "copy-file and write-file create directories, and set mode and owner; to remove or link, run rm or ln with run-command"},
	{"pause", "wait-for", `use wait-for or wait-ready to wait for something, confirm to ask a person, or run-command with: {argv: [sleep, "30"], harmless: true}`},
	{"service systemd systemd_service", "restart-service",
		"use restart-service; for anything but a restart or a reload, run systemctl with run-command"},
	{"stat slurp find", "run-command", "run test, cat or find with run-command and read_only: true, and read steps.ID.rc or steps.ID.stdout"},
	{"archive synchronize", "backup-dir", "use backup-dir for a backup, or run tar or rsync with run-command"},
	{"uri", "http-request", "use http-request"},
	{"wait_for", "wait-for", "use wait-for"},
	{"k8s", "kube-object", "use kube-object"},
	{"fail assert", "assert", "use assert"},
	{"set_fact", "", "variables never change; declare one in vars, or read the output of a step as steps.ID.OUTPUT"},
}

var ansibleKeywords = []habit{
	{"tasks pre_tasks post_tasks", "", "write steps"},
	{"register", "", "every step has its result under its id, as in steps.ID.stdout"},
	{"loop with_items", "", "write each"},
	{"delegate_to", "", "write on: HOST, or on: controller"},
	{"run_once", "", "write once: true"},
	{"ignore_errors", "", "write on_error: warn"},
	{"retries", "", "write retry: {attempts: 5, delay: 2s}"},
	{"changed_when failed_when", "", "this is an argument of run-command, so it belongs below with"},
	{"become become_user", "", "remove it; steps run as root, through sudo if needed"},
	{"no_log", "", "remove it; the output of a command is only logged with log_output, and passwords belong in the secrets"},
	{"args", "", "write with"},
	{"tags", "", "remove it; to skip a step, give it a when with a variable"},
	{"environment", "", "write env: [NAME=value] below with of run-command"},
	{"roles include_tasks import_tasks", "", "write - include: FILE among the steps"},
	{"gather_facts", "", "remove it; there are no facts, only outputs of steps"},
	{"notify handlers", "", "write a later step with when: steps.ID.changed"},
	{"block rescue always", "", "a failure is rolled back by itself; steps that must always run belong in finally of the play"},
}

// habitCalled returns the habit with a name, or the zero value.
func habitCalled(name string, habits []habit) habit {
	name = name[strings.LastIndex(name, ".")+1:] // A module may have its collection in front, as in ansible.builtin.copy.
	i := slices.IndexFunc(habits, func(h habit) bool { return slices.Contains(strings.Fields(h.names), name) })
	if i < 0 {
		return habit{}
	}
	return habits[i]
}

// insteadOf returns the end of an error about a name of Ansible, or "" if none of the habits has that name.
func insteadOf(name string, habits []habit) string {
	if instead := habitCalled(name, habits).instead; instead != "" {
		return "; that is Ansible's; " + instead
	}
	return ""
}

// SuggestAction is [Suggest] for the name of an action. For a module of Ansible, it says what to write instead.
func SuggestAction(name string, actions []string) string {
	return cmp.Or(insteadOf(name, ansibleModules), Suggest(name, actions))
}

// insteadOfKey returns the end of the error about an unknown key of a play or a step, if Ansible has that key.
func insteadOfKey(name string, known []string) string {
	isPlayOrStep := slices.Contains(known, "serial") || slices.Contains(known, "action")
	if !isPlayOrStep {
		return ""
	}
	return cmp.Or(insteadOf(name, ansibleKeywords), insteadOf(name, ansibleModules))
}

// conditionKeys are the keys at which Ansible accepts a list of conditions that must all hold.
var conditionKeys = []string{"when", "until", "failed_when", "changed_when", "that"}

// refuseConditionList reports a list of conditions, with the line to write instead.
func (d *Decoder) refuseConditionList(v Value, f Field, target reflect.Value) bool {
	isList := v.Node.Kind == yaml.SequenceNode && len(v.Node.Content) > 0
	if !isList || !slices.Contains(conditionKeys, f.Name) || target.Kind() == reflect.Slice || v.Secret() {
		return false
	}
	var all *Text
	for _, item := range slices.Backward(v.Items()) {
		if !item.isScalar() {
			return false
		}
		all = Text{Value: item.Node.Value}.And(all)
	}
	condition := all.Value
	if target.Kind() == reflect.Bool {
		condition = "${" + condition + "}"
	}
	d.Add(v.Pos(), "a list of conditions is Ansible's; write %s: '%s'", f.Name, strings.ReplaceAll(condition, "'", "''"))
	return true
}

// unquotedJinja matches a value that begins with {{ }}, and captures what is between the braces.
var unquotedJinja = lazy.Regexp(`^[^"']*[:-] +\{\{ *([a-z][^{}]*?) *\}\}`)

// isJinja reports whether a node is {{ x }}, which YAML reads as a mapping whose key is a mapping.
func isJinja(n *yaml.Node) bool {
	hasOneKey := func(n *yaml.Node) bool {
		return n.Kind == yaml.MappingNode && len(n.Content) == 2 && n.Content[1].Tag == "!!null"
	}
	return hasOneKey(n) && hasOneKey(n.Content[0])
}

// insteadOfJinja returns the error for an expression between {{ and }}.
func insteadOfJinja(code string) string {
	switch {
	case code == "inventory_hostname":
		code = "host.name"
	case varName.MatchString(code) && code != "item":
		code = "vars." + code
	}
	return "{{ }} is Ansible's; write '${" + code + "}', or in a condition only " + code
}
