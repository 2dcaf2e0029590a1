package report

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/engine"
	"certbook/engine/release"
	"certbook/schema/display"
)

// twoLines is the width of a journal that is not written to a terminal: two lines of a terminal with 80 columns.
const twoLines = 160

// Journal writes the events of an audit log for people. It says who has started the run, and how that has ended. In
// between, it lists each step that has changed something, has failed or is a gate, with the commands and files by
// which it has changed its host, and with each command of the user.
// With s.Verbose it lists every step and every command instead.
func Journal(w io.Writer, events []engine.Event, s Style) {
	if len(events) == 0 {
		return
	}
	s.Width = cmp.Or(s.Width, twoLines)
	origin := cmp.Or(events[0].Origin, &engine.Origin{})
	writeOrigin(w, events[0], origin, s)
	events = completeOldCommands(events)
	if s.Verbose {
		progress := Progress{Style: s, W: w, Times: true}
		for _, e := range events {
			progress.Emit(e)
		}
	} else {
		for _, entry := range entriesOf(events) {
			entry.write(w, s)
		}
	}
	if last := events[len(events)-1]; last.Kind == engine.RunFinished {
		ending := s.outcome(last.Outcome)
		if last.Outcome == engine.OutcomeOK && slices.ContainsFunc(events, isClosedGate) {
			ending = s.paint(yellow, "postponed")
		}
		if last.Waits {
			ending = s.paint(yellow, "stopped at a gate")
		}
		fmt.Fprintf(w, "%s run ended: %s\n", last.Time.UTC().Format(time.TimeOnly), ending)
	}
}

func isClosedGate(e engine.Event) bool {
	return e.Kind == engine.StepOK && strings.HasPrefix(e.Message, notNow+": ")
}

// writeOrigin writes who has started what, from the first event of a log.
func writeOrigin(w io.Writer, e engine.Event, origin *engine.Origin, s Style) {
	given := cmp.Or(origin.Invocation, &engine.Invocation{}) // The first releases did not log it.
	title := fmt.Sprintf("%s %s of %s on %s", runOrPlan(origin), e.Run, origin.Playbook, display.Names(e.Hosts, mostNames))
	fmt.Fprintln(w, s.paint(bold, display.Wrap(display.Line(title), s.Width, 0)))
	facts := []Line{
		{"started by", origin.User + " on " + origin.Machine},
		{"started at", e.Time.UTC().Format(time.DateTime) + " UTC"},
		{"version", release.Name(origin.Version)},
	}
	related := []Line{
		{"resumes", origin.Resumes},
		{"rolls back", origin.Undoes},
		{"rollout", given.Rollout},
	}
	s.table(w, withText(slices.Concat(facts, inputsOf(origin), related)))
}

// stepOnHost identifies a step on a host.
type stepOnHost struct{ host, step string }

// An entry of a journal is one turn of a step on a host: it is applied, or it is rolled back. An event that belongs to
// no step is an entry by itself.
type entry struct {
	last     engine.Event    // It says how the step has ended, unless the log ends before that.
	intent   []engine.Change // what the step was about to do
	changes  []engine.Event  // the commands that have changed the host, those of the user, and the written files
	user     string          // This user has started the run, and so has answered its questions.
	warnings []string
	hasBegun bool // Otherwise the commands have come after the end of the step, as the release of a lock does.
}

// entriesOf returns the entries in the order in which they begin. So the events of hosts that work at the same time
// are not mixed.
func entriesOf(events []engine.Event) (entries []*entry) {
	unfinished := map[stepOnHost]*entry{}
	user := ""
	for _, e := range events {
		if e.Origin != nil { // What the run before this one has not finished stays so.
			user = e.Origin.User
			clear(unfinished)
		}
		step := stepOnHost{e.Host, e.Step}
		if unfinished[step] == nil {
			unfinished[step] = &entry{user: user}
			entries = append(entries, unfinished[step])
		}
		unfinished[step].add(e)
		if e.Step == "" || endsStep(e.Kind) {
			delete(unfinished, step)
		}
	}
	return entries
}

func endsStep(kind engine.Kind) bool {
	return slices.Contains([]engine.Kind{
		engine.StepOK, engine.StepSkipped, engine.StepPending, engine.StepPlanned, engine.StepChanged, engine.StepFailed,
		engine.StepReverted, engine.RevertFailed,
	}, kind)
}

func (n *entry) add(e engine.Event) {
	n.last = e
	n.hasBegun = n.hasBegun || e.Kind == engine.StepStarted || e.Kind == engine.StepReverting
	if e.Kind == engine.StepIntent {
		n.intent = e.Changes
	}
	isSame := func(earlier engine.Event) bool { return earlier.Argv == e.Argv && earlier.Code == e.Code }
	isNewCommandOfUser := isCommandOfUser(e) && !slices.ContainsFunc(n.changes, isSame) // A step that waits repeats its query.
	if e.Kind == engine.FileWritten || e.Effect == commandChanges || isNewCommandOfUser {
		n.changes = append(n.changes, e)
	}
	n.warnings = append(n.warnings, e.Warnings...)
}

// entryIndent is the column at which the lines below a headline begin.
const entryIndent = len(time.TimeOnly + "   ")

// write writes the entry, unless nothing has happened that an auditor asks about.
func (n *entry) write(w io.Writer, s Style) {
	e := n.last
	details := n.details(s)
	color, word, detail := n.headline()
	isRoutine := slices.Contains([]string{"", "ok", "skipped", "pending"}, word) && n.last.TurnedOff() == ""
	if isRoutine && len(details) == 0 {
		return
	}
	givesReason := e.Error != "" || word == notRun || slices.Contains([]engine.Kind{engine.Interrupted, engine.LockTakenOver, engine.Reconnected}, e.Kind)
	if givesReason {
		word += ":"
	}
	text := strings.TrimSpace(n.subject() + ": " + word + " " + s.Text(detail))
	text = display.Wrap(display.Line(text), s.Width, len(time.TimeOnly+" "))
	fmt.Fprintf(w, "%s %s\n", e.Time.UTC().Format(time.TimeOnly), s.paint(color, text))
	for _, line := range details {
		fmt.Fprintf(w, "%*s%s\n", entryIndent, "", line)
	}
}

// subject names the host and the step.
func (n *entry) subject() string {
	return strings.TrimSpace(cmp.Or(n.last.Host, "run") + " " + n.last.Step + place(n.last.On))
}

// headline says what has become of the step.
func (n *entry) headline() (color, word, detail string) {
	e := n.last
	hasSucceeded := e.Kind == engine.StepOK || e.Kind == engine.StepChanged
	reason, isHeldBack := strings.CutPrefix(e.Message, notNow+": ")
	isWaitForExternalCA := e.Play == "requests" && e.Step == "signed"     // Release 0.11.0 has logged this gate in each renewal.
	hasOnlyIntent := len(n.changes)+len(e.Done) == 0 && len(n.intent) > 0 // An example is an HTTP request.
	switch {
	case n.hasBegun && !endsStep(e.Kind):
		return red, "unfinished", summary(n.intent, mostSubjects)
	case hasSucceeded && isHeldBack:
		return yellow, "gate closed:", reason
	case hasSucceeded && e.Action == "confirm" && len(n.intent) > 0:
		return green, "gate passed by " + n.user + ":", n.intent[0].To
	case hasSucceeded && e.Guards != "" && len(n.warnings) > 0:
		return yellow, "gate passed with a warning", ""
	case hasSucceeded && e.Guards != "" && !isWaitForExternalCA:
		return green, "gate open", ""
	case e.Kind == engine.StepChanged && hasOnlyIntent:
		return green, "changed", summary(n.intent, mostSubjects)
	}
	return wordsFor(e, mostSubjects)
}

// details returns the lines below the headline.
func (n *entry) details(s Style) (lines []string) {
	verb := "write "
	if n.last.Kind == engine.StepReverted {
		verb = "restore "
	}
	var files []string // They were written one after the other in the same area, and share a line.
	for i, e := range n.changes {
		if e.Kind == engine.CommandRun {
			lines = append(lines, commandLine(e, s))
			continue
		}
		files = append(files, e.Path)
		if isLastFile := i+1 == len(n.changes) || areaOf(n.changes[i+1].Path) != areaOf(e.Path); isLastFile {
			lines = append(lines, display.Line(verb+someFiles(files)))
			files = nil
		}
	}
	if n.last.Printed != "" {
		lines = append(lines, "printed"+asPrintedAt(entryIndent+2, "  ", n.last.Printed))
	}
	for _, warning := range slices.Compact(slices.Sorted(slices.Values(n.warnings))) {
		lines = append(lines, display.Wrap("warning: "+display.Line(s.Text(warning)), s.Width, entryIndent))
	}
	return lines
}

// commandLine returns the line for a command that has changed a host. That of a user is complete, and Certbook's own
// are shortened. One that has a purpose is shown by that alone.
func commandLine(e engine.Event, s Style) string {
	status := exitStatus(e)
	shorten := func(text string) string {
		return display.Short(display.Line(text), twoLines-entryIndent-len(status)) + status
	}
	switch {
	case isCommandOfUser(e):
		return "$ " + strings.ReplaceAll(display.Text(e.Argv), "\n", "\n"+strings.Repeat(" ", entryIndent+2)) + status
	case e.Message == "":
		return shorten("$ " + e.Argv)
	}
	return display.Wrap(shorten(e.Message), s.Width, entryIndent)
}

// exitStatus returns the end of the line for a command that has failed, or "".
func exitStatus(e engine.Event) string {
	if e.Code == 0 {
		return ""
	}
	return fmt.Sprintf("  # exit status %d", e.Code)
}

// areaOf returns the first two levels of a path, such as /etc/kubernetes.
func areaOf(file string) string {
	parts := strings.Split(file, "/")
	return strings.Join(parts[:min(3, len(parts))], "/")
}

// someFiles names one file. It counts several, and names the directory that has them all.
func someFiles(files []string) string {
	if len(files) == 1 {
		return files[0]
	}
	dir := path.Dir(files[0])
	isElsewhere := func(file string) bool { return !strings.HasPrefix(file, dir+"/") }
	for dir != path.Dir(dir) && slices.ContainsFunc(files, isElsewhere) {
		dir = path.Dir(dir)
	}
	return display.Count(len(files), "file") + " below " + dir
}
