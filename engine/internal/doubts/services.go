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
	// loadsUnit matches a command that reloads or restarts a unit. Its groups are the unit of service, the verb, and the
	// rest. It leaves out other machines and the units of users, which restart-service does not reach.
	loadsUnit = lazy.Regexp(`^(?:systemctl(?: -q| --quiet| --now| --no-\S+)*|service (\S+)) (?:try-|force-)?(reload|restart)\b(.*)`)

	// loadsOther matches a command that does so without a unit, and captures the verb.
	loadsOther = lazy.Regexp(`^(?:(?:docker|podman|nerdctl)(?: container| compose)?|nginx(?: .*)? -s) (reload|restart)\b`)

	// undoesNothing matches the commands that an undo may run beside its restart, without taking anything back.
	undoesNothing = lazy.Regexp(`^(?:|sleep|true|set|echo|logger|nginx|haproxy|` +
		`(?:systemctl(?: -\S+)*|service \S+) (?:daemon-reload|reset-failed|is-\w+|status|show))(?: |$)`)

	withoutQuotes = strings.NewReplacer(`"`, "", "'", "", ")", "")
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
	for _, line := range c.lines() {
		if match := loadsUnit().FindStringSubmatch(line); match != nil && match[2] == "restart" {
			units = append(units, strings.Fields(match[1]+" "+match[3])...)
		}
	}
	return units
}

// lines returns the command, or each one in its script, as the name of the program and its arguments without quotes.
func (c Command) lines() (lines []string) {
	for _, words := range c.parts() {
		program, arguments := programOf(words)
		lines = append(lines, withoutQuotes.Replace(program+" "+strings.Join(arguments, " ")))
	}
	return lines
}

// firstLoad returns the verb of the first line that reloads or restarts something, or "", and whether that is a unit.
func firstLoad(lines ...string) (verb string, isUnit bool) {
	for _, line := range lines {
		if match := loadsUnit().FindStringSubmatch(line); match != nil {
			return match[2], true
		}
		if match := loadsOther().FindStringSubmatch(line); match != nil {
			return match[1], false
		}
	}
	return "", false
}

// onlyLoads returns the verb with which the command reloads or restarts something, and the word that has it.
// Both are "" if the command does not, or if it may also take something back, such as a file or a setting.
func (c Command) onlyLoads() (verb, word string) {
	for _, line := range c.lines() {
		if load, _ := firstLoad(line); load == "" && !undoesNothing().MatchString(line) {
			return "", ""
		}
	}
	verb, _ = firstLoad(c.lines()...)
	i := slices.IndexFunc(c.Argv, func(word string) bool { return strings.Contains(word, verb) })
	if verb == "" || i < 0 || strings.Contains(strings.Join(c.Argv, " "), ">") {
		return "", ""
	}
	return verb, c.Argv[i]
}

// Restart checks a command that restarts a service. A rollback restores files last, and so even after the undo of a
// command. An undo that restarts the service is therefore a slip: the rollback would claim to be complete. Any other
// restart gets a warning if it follows a step that writes files.
func (c Checker) Restart(step schema.Step, commands map[string]Command, isAfterWrite bool) {
	argv := step.With["argv"]
	if step.Action.Value != "run-command" || step.On != nil || !c.mayQuote(argv) {
		return
	}
	var doubt string
	verb, isUnit := firstLoad(commands["argv"].lines()...)
	switch {
	case verb == "":
		return
	case !isUnit:
		doubt = display.Message("after a rollback, this service would keep the new files loaded; " +
			"replace undo by harmless: true, and repeat the command in finally, which runs after a rollback")
	case verb == "reload":
		doubt = display.Message("after a rollback, this service would keep the new files loaded; " +
			"use the action restart-service with reload: true")
	default:
		doubt = display.Message("after a rollback, this service would keep the new files loaded; use the action restart-service")
	}
	c.step, c.use = step, use{isStrict: isStrict(step)}
	hint := ""
	if verb, word := commands["undo"].onlyLoads(); verb != "" {
		hint = c.howToMark(step.With["undo"], word, verb)
	}
	if hint != "" {
		c.reportAs(true, argv.Pos(), doubt, "undo runs before the old files are back; "+hint)
	} else if isAfterWrite && isUnit {
		c.report(argv.Pos(), doubt)
	}
}
