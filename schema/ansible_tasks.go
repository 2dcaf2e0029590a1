package schema

import (
	"reflect"
	"slices"
	"strings"

	"certbook/schema/lazy"
)

// A task of Ansible has its module as a key. The error for it names the matching action, and shows a fixed example.
// The task is not translated, because the same words often mean something else here.

// actionExamples has the arguments of a plain use of each action that [ansibleModules] names. People adapt them to
// their own commands, so none has read_only or harmless.
var actionExamples = map[string][]string{
	"assert":          {`that: ${host.name != "m3"}`, "message: m3 must not be changed"},
	"backup-dir":      {"src: /etc/haproxy", "dest: /var/backups/certbook"},
	"copy-file":       {"src: /etc/kubernetes/pki/ca.crt", "dest: /etc/haproxy/ca.crt"},
	"http-request":    {"method: GET", "url: https://lb.example.net/health"},
	"kube-object":     {"manifest:", "  apiVersion: v1", "  kind: ConfigMap", "  metadata: {name: site, namespace: default}"},
	"print":           {"message: this is ${host.name}"},
	"restart-service": {"name: haproxy"},
	"run-command":     {"argv: [systemctl, start, haproxy]"},
	"wait-for":        {`port: "10.0.0.10:6443"`, "within: 1m"},
	"write-file":      {"dest: /etc/motd", "mode: 0644", "text: |", "  This is ${host.name}."},
}

// ownAction matches a key that can only be meant as one of our actions.
var ownAction = lazy.Regexp(`^(?:print|confirm|postpone|[a-z]+(?:-[a-z]+)+)$`)

// refuseTask reports the keys of a step that has a module or an action as a key, and whether it is such a step.
// That it lacks the keys action and id is then not worth further errors.
func (d *Decoder) refuseTask(task Value) (isTask bool) {
	if task.has("action") {
		return false
	}
	fields := Fields(reflect.TypeFor[Step]())
	var problems Diagnostics
	for key := range task.pairs() {
		name := key.Node.Value
		module := habitCalled(name, ansibleModules)
		switch {
		case module.instead != "":
			isTask = true
			problems.Add(key.Pos(), "unknown key %q%s%s", name, insteadOf(name, ansibleModules), exampleOf(module.action))
		case ownAction().MatchString(name):
			isTask = true
			problems.Add(key.Pos(), "unknown key %q; write action: %[1]s, and its arguments in with", name)
		case !slices.Contains(fieldNames(fields), name):
			problems.Add(key.Pos(), "unknown key %q%s", name, unknownKeyHint(name, fields))
		}
	}
	if isTask {
		d.Append(&problems)
	}
	return isTask
}

// exampleOf returns the end of an error with the example of an action, or "" if there is none.
func exampleOf(action string) string {
	arguments, found := actionExamples[action]
	if !found {
		return ""
	}
	return "; a step with " + action + " looks like this:" +
		"\n    id: example" +
		"\n    action: " + action +
		"\n    with:" +
		"\n      " + strings.Join(arguments, "\n      ") +
		"\n  'certbook actions " + action + "' lists its arguments"
}
