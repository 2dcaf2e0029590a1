package doubts

import (
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// This file looks at the commands that restart services.

var (
	// loadsUnit matches a command, or one in a script, that reloads or restarts a unit. Its groups are the unit of service,
	// the verb, and the rest. It leaves out other machines and the units of users, which restart-service does not reach.
	loadsUnit = lazy.Regexp(`(?m)(?:^|[;&|(]|sh -\w*c |\b(?:then|else|do|exec) )\s*(?:sudo )?(?:\S*/)?` +
		`(?:systemctl(?: -q| --quiet| --no-\S+)*|service (\S+)) (?:try-|force-)?(reload|restart)\b([^;&|)\n]*)`)

	// changesNoFile matches the programs that an undo may run beside its restart, without bringing back an old file.
	changesNoFile = lazy.Regexp(`^(?:systemctl|service|sleep|true|set|echo|logger|nginx|haproxy)?$`)
)

// controlPlane has the components of the control plane.
var controlPlane = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}

// IsControlPlane reports whether a static pod or a systemd unit is a component of the control plane.
func IsControlPlane(name string) bool {
	name, _, _ = strings.Cut(strings.TrimSuffix(name, ".service"), "@")
	return slices.Contains(controlPlane, name)
}

// RestartedUnits returns the units that the command restarts.
func (c Command) RestartedUnits() (units []string) {
	for _, match := range loadsUnit().FindAllStringSubmatch(c.line(), -1) {
		if match[2] == "restart" {
			units = append(units, strings.Fields(match[1]+" "+match[3])...)
		}
	}
	return units
}

func (c Command) line() string { return strings.Join(c.Argv, " ") }

// onlyLoadsUnit reports whether the command reloads or restarts a unit, and restores no file before that.
func (c Command) onlyLoadsUnit() bool {
	mayRestore := func(words []string) bool {
		program, _ := programOf(words)
		return !changesNoFile().MatchString(program)
	}
	return loadsUnit().MatchString(c.line()) && !strings.Contains(c.line(), ">") && !slices.ContainsFunc(c.parts(), mayRestore)
}

// Restart checks a command that restarts a service. A rollback restores files last, and so even after the undo of a
// command. An undo that restarts the service is therefore a slip: the rollback would claim to be complete. Any other
// restart gets a warning if it follows a step that writes files.
func (c Checker) Restart(step schema.Step, commands map[string]Command, isAfterWrite bool) {
	argv := step.With["argv"]
	match := loadsUnit().FindStringSubmatch(commands["argv"].line())
	if match == nil || step.Action.Value != "run-command" || step.On != nil || !c.mayQuote(argv) {
		return
	}
	doubt := display.Message("after a rollback, this service would keep the new files loaded; use the action restart-service")
	if match[2] == "reload" {
		doubt = display.Message("after a rollback, this service would keep the new files loaded; " +
			"use the action restart-service with reload: true")
	}
	if undo := commands["undo"]; undo.onlyLoadsUnit() {
		hasVerb := func(word string) bool { return strings.Contains(word, "restart") || strings.Contains(word, "reload") }
		verb := undo.Argv[slices.IndexFunc(undo.Argv, hasVerb)]
		c.use = use{isStrict: isStrict(step)}
		c.reportAs(true, argv.Pos(), doubt, "undo runs before the old files are back; "+asLiteral(verb)+" in undo")
	} else if isAfterWrite {
		c.report(argv.Pos(), doubt)
	}
}
