package report

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"certbook/engine"
	"certbook/schema/display"
)

// Account is what a report takes from the [Journal] of a run: how the run differs from any other of its playbook.
type Account struct {
	Inputs    []Line // the cluster, the files and the flags
	TurnedOff []Line // the steps that an overlay has turned off, with their hosts and reasons
	Gates     []Line // what has happened at each gate, and who has passed it
	Commands  []Line // each turn of a step that has run a command, or sent a request, that the user has written
}

// NewAccount returns the account of a run. Its events follow those of the runs that it has resumed.
func NewAccount(origin engine.Origin, events []engine.Event) Account {
	account := Account{Inputs: inputsOf(&origin)}
	turnedOffOn := map[Line][]string{}
	for _, n := range entriesOf(completeOldCommands(events)) {
		e := n.last
		_, word, detail := n.headline()
		label := e.Time.UTC().Format(time.TimeOnly) + " " + n.subject()
		if reason := e.TurnedOff(); reason != "" {
			step := Line{e.Step, reason}
			if turnedOffOn[step] == nil {
				account.TurnedOff = append(account.TurnedOff, step)
			}
			turnedOffOn[step] = append(turnedOffOn[step], e.Host)
		}
		if n.isGate() {
			account.Gates = append(account.Gates, Line{label, strings.TrimSpace(word + " " + detail + " " + strings.Join(n.warnings, "; "))})
		}
		if commands := n.commandsOfUser(); len(commands) > 0 {
			account.Commands = append(account.Commands, Line{label + " (" + cmp.Or(word, "ok") + ")", strings.Join(commands, "\n")})
		}
	}
	for i, step := range account.TurnedOff {
		hosts := slices.Compact(slices.Sorted(slices.Values(turnedOffOn[step])))
		account.TurnedOff[i].Label += " on " + display.Names(hosts, mostHosts)
	}
	return account
}

// inputsOf returns what a run was started with.
func inputsOf(origin *engine.Origin) []Line {
	given := cmp.Or(origin.Invocation, &engine.Invocation{}) // The first releases did not log it.
	list := func(parts ...[]string) string { return strings.Join(slices.Concat(parts...), ", ") }
	playbookFile := ""
	if strings.ContainsAny(given.Playbook, "/.") {
		playbookFile = given.Playbook
	}
	return withText([]Line{
		{"playbook", playbookFile},
		{"cluster", given.Cluster},
		{"inventory", list([]string{given.Inventory}, given.MoreInventories)},
		{"limit", given.Limit},
		{"overlays", list(given.SiteOverlays, given.Overlays)},
		{"also read", list(otherDocuments(origin.Documents, given))},
		{"variables", list(given.Vars, given.Set)},
		{"saved plan", cmp.Or(given.SavedPlan, given.Expect)},
	})
}

func withText(lines []Line) []Line {
	return slices.DeleteFunc(lines, func(line Line) bool { return line.Text == "" })
}

// otherDocuments returns the user's files that no flag names: the overlays of the inventory, included files and plugins.
func otherDocuments(documents map[string]string, given *engine.Invocation) []string {
	named := slices.Concat([]string{given.Playbook, given.Inventory}, given.MoreInventories, given.SiteOverlays, given.Overlays, given.Vars)
	all := slices.Sorted(maps.Keys(documents))
	return slices.DeleteFunc(slices.Clone(all), func(document string) bool {
		isBuiltIn := strings.HasPrefix(document, "<")
		return isBuiltIn || slices.ContainsFunc(named, func(file string) bool { return documentAt(file, all) == document })
	})
}

// documentAt returns the document that the absolute path of a flag means. A document has its name as it was typed, so
// that is the one that matches the longest end of the path. If several do, it returns "", and all are listed.
func documentAt(file string, documents []string) (found string) {
	longest := 0
	for _, document := range documents {
		end := "/" + strings.TrimPrefix(strings.ReplaceAll(filepath.Clean(document), "../", ""), "/")
		switch {
		case !strings.HasSuffix("/"+file, end):
		case len(end) > longest:
			found, longest = document, len(end)
		case len(end) == longest:
			found = ""
		}
	}
	return found
}

// isGate reports whether the step has asked or decided if the run may go on.
func (n *entry) isGate() bool {
	_, word, _ := n.headline()
	hasRefused := n.last.Kind == engine.StepFailed && (n.last.Guards != "" || n.last.Action == "confirm")
	return hasRefused || strings.HasPrefix(word, "gate")
}

// isCommandOfUser reports whether an event is about a command that a playbook or an overlay has spelled out.
func isCommandOfUser(e engine.Event) bool {
	return e.Kind == engine.CommandRun && e.Message == "" && (e.Action == "run-command" || e.Action == "wait-for")
}

// commandsOfUser returns the commands and requests that a document has given the step.
func (n *entry) commandsOfUser() (lines []string) {
	for _, e := range n.changes {
		if isCommandOfUser(e) {
			lines = append(lines, "$ "+e.Argv+exitStatus(e))
		}
	}
	if len(lines) > 0 || n.last.Action != "http-request" && n.last.Action != "run-command" {
		return lines
	}
	// The log has no event for a request, nor for a command during which the run was killed.
	for _, change := range n.intent {
		lines = append(lines, change.Subject)
	}
	if _, word, reason := n.headline(); word == notRun { // The user has said with --done that it has taken effect.
		lines = append(lines, reason)
	}
	return lines
}
