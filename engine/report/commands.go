package report

import (
	"fmt"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file shows the commands of a log. A command of Certbook that has a purpose is shown by that purpose, because
// most of them are long shell scripts. Any other command, and so each one of a user, is shown as it was run.

// The values of [engine.Event.Effect].
const (
	commandReads   = "reads"
	commandChanges = "changes"
)

// splitCommand returns the scripts of a command line, and its other arguments. An AWK program counts as a script too.
func splitCommand(line string) (scripts, arguments []string) {
	words := advice.Words(line).List()
	if isShellScript(words) {
		scripts, words = words[2:3:3], words[4:]
	}
	for _, word := range words {
		if strings.HasSuffix(word, "\n") {
			scripts = append(scripts, word)
		} else {
			arguments = append(arguments, word)
		}
	}
	return scripts, arguments
}

// isShellScript reports whether a command has the form that [engine.Script] gives it.
func isShellScript(words []string) bool {
	return len(words) >= 4 && strings.Join(words[:2], " ") == "sh -c" && words[3] == "sh"
}

// withArguments returns what a command does, followed by its arguments if it has any.
func withArguments(purpose string, arguments []string) string {
	return strings.TrimSuffix(purpose+": "+string(advice.Join(arguments...)), ": ")
}

// command writes the line for a command. Its scripts get numbers, and their text follows when they first occur.
func (p *Progress) command(e engine.Event) {
	status := fmt.Sprintf("exit %d", e.Code)
	if e.Message == "" {
		p.printf(e, "%s%s%s\n", p.prefix(e), p.paint(dim, status+place(e.On)), asPrinted("  ", e.Argv))
		return
	}
	scripts, arguments := splitCommand(e.Argv)
	purpose, texts := e.Message, ""
	for _, script := range scripts {
		if !slices.Contains(p.shown.scripts, script) {
			p.shown.scripts = append(p.shown.scripts, script)
			texts += listing(len(p.shown.scripts), script)
		}
		purpose += fmt.Sprintf(" (script %d)", slices.Index(p.shown.scripts, script)+1)
	}
	p.step(e, dim, status, withArguments(purpose, arguments))
	fmt.Fprint(p.W, texts)
}

// listing returns the text of a script below its number.
func listing(number int, script string) string {
	indent := strings.Repeat(" ", detailIndent)
	text := fmt.Sprintf("%sscript %d:\n", indent, number)
	for line := range strings.Lines(strings.ReplaceAll(display.Text(script), "\t", "  ")) {
		text += indent + "| " + strings.TrimSuffix(line, "\n") + "\n"
	}
	return text
}

// completeOldCommands gives the commands in a log of release 0.10.0 or earlier the effect and the purpose that they
// lack. A step only makes changes between its intent and its end. Its check runs before that and once more within, so
// a command that has run at any other time is a query. All others may have changed the host.
func completeOldCommands(events []engine.Event) []engine.Event {
	events = slices.Clone(events)
	isChanging := map[stepOnHost]bool{}
	isQuery := map[string]bool{}  // by command line
	isOfUser := map[string]bool{} // by command line
	for i := range events {
		e := &events[i]
		step := stepOnHost{e.Host, e.Step}
		switch {
		case e.Kind == engine.StepIntent, e.Kind == engine.StepReverting:
			isChanging[step] = true
			for _, change := range e.Changes {
				isOfUser[change.Subject] = true
			}
		case endsStep(e.Kind):
			isChanging[step] = false
		case e.Kind == engine.CommandRun && e.Effect == "":
			isQuery[e.Argv] = isQuery[e.Argv] || !isChanging[step]
			e.Effect = commandChanges
			if isQuery[e.Argv] {
				e.Effect = commandReads
			}
			if isShellScript(advice.Words(e.Argv).List()) && !isOfUser[e.Argv] {
				e.Message = "run a script"
			}
		}
	}
	return events
}
