package report

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// Result writes how a run ended: the outcome first, then what was changed and verified, when
// the next run is due, the warnings, and what needs attention. With s.Verbose it first lists every change
// by host and step.
func Result(w io.Writer, rep *engine.Report, s Style) {
	if s.Verbose {
		steps(w, rep, s)
	}
	list := tallies(rep, s)
	text := s.outcome(rep.Outcome)
	if rep.Outcome == engine.OutcomeOK {
		text += ", " + s.Count(len(rep.Order), "host")
		if took := rep.Ended.Sub(rep.Run.Started); took > 0 {
			text = s.Say("%s in %s", text, s.Duration(took))
		}
		if failed := tolerated(rep); len(failed) > 0 {
			text = s.Say("%s; failed: %s", text, s.Names(failed, mostNames))
		} else if later := rep.Postponed(); len(later) > 0 {
			text = s.paint(yellow, s.Say("postponed on %s", s.Names(later, mostNames)))
		} else if !slices.ContainsFunc(list, func(t *tally) bool { return t.changed }) {
			text, list = s.Say("%s, nothing to change on %s", s.outcome(rep.Outcome), s.Count(len(rep.Order), "host")), nil
		}
	}
	if rep.IsWaiting() {
		text = s.paint(yellow, s.Text(Ending(rep)))
	} else if rep.Outcome == engine.OutcomePartial {
		text = s.paint(red, s.Text(whereItFailed(rep)))
	}
	fmt.Fprintln(w, s.Say("run %s: %s", display.Line(rep.Run.ID), text))
	onlyWaits := rep.IsWaiting() && rep.Outcome == engine.OutcomeUnchanged
	if rep.Outcome != engine.OutcomeOK && !onlyWaits {
		writeHostStates(w, rep, s)
		list = slices.DeleteFunc(list, func(t *tally) bool { return t.label == s.Say("verified") && !s.Verbose })
	}
	s.table(w, append(turnedOffLines(rep, s), lines(rep, list, mostLines, s)...))
	writeWarnings(w, rep, s)
	Findings(w, rep, s)
}

// Deeds returns all that a run has changed and verified, where the backups are, and when the next
// run is due.
func Deeds(rep *engine.Report) []Line { return lines(rep, tallies(rep, Style{}), 0, Style{}) }

// lines returns what the tallies say, with at most so many lines for each (0 is all), and when the
// next run is due.
func lines(rep *engine.Report, list []*tally, most int, s Style) (all []Line) {
	for _, t := range list {
		all = append(all, t.lines(len(rep.Order), most, s)...)
	}
	all = append(all, overlayLines(rep, s)...)
	if isBrief := rep.Err != nil && most > 0; !isBrief { // After a failure, the status has this line.
		all = append(all, Copies(ReplacedIn(rep), rep.Ended, s)...)
	}
	var unchecked []string
	for _, h := range rep.Hosts {
		unchecked = append(unchecked, h.Unchecked...)
		unchecked = slices.AppendSeq(unchecked, maps.Keys(h.UncheckedWorkers))
		unchecked = slices.AppendSeq(unchecked, maps.Keys(h.UncheckedEtcdHosts))
	}
	if slices.Sort(unchecked); unchecked != nil {
		all = append(all, Line{s.Say("not checked"), s.Names(slices.Compact(unchecked), mostNames)})
	}
	later := HeldBack(rep)
	for _, reason := range later {
		all = append(all, Line{s.Text(notNow), reason})
	}
	if rep.Outcome == engine.OutcomeOK && len(later) == 0 {
		all = append(all, nextRun(rep, s)...)
	}
	return all
}

// tolerated returns the steps that have failed on a host with on_error: warn.
func tolerated(rep *engine.Report) []string {
	var steps []string
	for _, host := range rep.Order {
		for _, step := range rep.Steps[host] {
			if step.Tolerated && !slices.Contains(steps, step.ID) {
				steps = append(steps, step.ID)
			}
		}
	}
	return steps
}

// mostNames is how many names a line lists before it counts them.
const mostNames = 8

// Line is a line of a summary, such as "restarted" and "kube-scheduler on m1, m2".
type Line struct{ Label, Text string }

// table writes lines with their labels in a column of their own. A label is not repeated.
func (s Style) table(w io.Writer, lines []Line) {
	width := 0
	for _, l := range lines {
		width = max(width, display.Width(l.Label))
	}
	last := ""
	for _, l := range lines {
		label := l.Label
		if label == last {
			label = ""
		}
		last = l.Label
		fmt.Fprintf(w, "  %s  %s\n", display.Pad(label, width), display.Wrap(display.Line(l.Text), s.Width, width+4))
	}
}

// nextRun says from when on a run has something to do on any host, also on a master that this one has left out.
// Nothing may start one then.
func nextRun(rep *engine.Report, s Style) []Line {
	own, _ := firstDue(rep)
	first, knowsAll := own, true
	if rep.LeftOut != nil {
		var other time.Time
		other, knowsAll = firstDue(rep.LeftOut)
		first = earlier(own, other)
	}
	switch {
	case !first.IsZero() && !first.After(rep.Ended):
		return []Line{{s.Say("next"), s.Say("renewal is due now")}}
	case own.IsZero():
		return nil
	case !knowsAll:
		return []Line{{s.Say("next"), unknownDue(rep.LeftOut, s)}}
	}
	next := []Line{{s.Say("next"), s.Say("renewal is due on %s", first.UTC().Format(s.Say("2 Jan 2006")))}}
	if slices.ContainsFunc(Warnings(rep), func(n Note) bool { return n.Advice.Runs(advice.Kubelets) }) {
		next = append(next, Line{s.Say("next"), s.Say("the workers may be due now")})
	}
	return next
}

// unknownDue names the masters because of which nobody knows when the next renewal is due.
func unknownDue(leftOut *engine.Report, s Style) string {
	unread := slices.DeleteFunc(slices.Clone(leftOut.Order), func(host string) bool {
		return !leftOut.Hosts[host].Due.IsZero()
	})
	if len(unread) == 1 {
		return s.Say("renewal unknown: %s was not checked", s.Names(unread, mostNames))
	}
	return s.Say("renewal unknown: %s were not checked", s.Names(unread, mostNames))
}

// firstDue returns when the first host of a report is due, or zero, and whether that time is known for all hosts.
func firstDue(rep *engine.Report) (first time.Time, knowsAll bool) {
	knowsAll = true
	for _, host := range rep.Order {
		first = earlier(first, rep.Hosts[host].Due)
		knowsAll = knowsAll && !rep.Hosts[host].Due.IsZero()
	}
	return first, knowsAll
}

// earlier returns the earlier of two times. Zero means unknown.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// Findings writes the problems found on the hosts and how to fix them, and then those of the masters that were left
// out. Hosts with the same problem share an entry.
func Findings(w io.Writer, rep *engine.Report, s Style) {
	writeProblems(w, s.Say("Needs attention:"), s.shownNotes(rep, problemsOn), s)
	if rep.LeftOut != nil {
		writeProblems(w, s.Say("Still to do on the masters that were left out:"), s.shownNotes(rep.LeftOut, problemsOn), s)
	}
}

func writeProblems(w io.Writer, heading string, list []Note, s Style) {
	slices.SortStableFunc(list, func(a, b Note) int { return a.Compare(b.Finding) })
	if len(list) > 0 {
		fmt.Fprintln(w, s.paint(yellow, heading))
	}
	for i, n := range list {
		fmt.Fprintf(w, "  %s\n", display.Wrap(s.Names(n.Hosts, mostNames)+": "+display.Line(s.Text(n.What)), s.Width, 2))
		sharesCureWithNext := i+1 < len(list) && list[i+1].Cure == n.Cure
		if n.Cure != "" && !sharesCureWithNext {
			fmt.Fprintf(w, "      %s\n", display.Fix(display.Line(s.Text(n.Cure)), s.Width, 6))
		}
	}
}

// Note is a finding, or a warning without a cure, and the hosts that have it.
type Note struct {
	engine.Finding
	Hosts []string
}

// Problems returns the findings of all hosts that need attention, each once.
func Problems(rep *engine.Report) []Note { return notes(rep, problemsOn) }

func problemsOn(rep *engine.Report, host string) []engine.Finding {
	return engine.Problems(rep.Hosts[host].Findings)
}

// writeWarnings writes each warning once, with the hosts that have it.
func writeWarnings(w io.Writer, rep *engine.Report, s Style) {
	writeProblems(w, s.Say("Warnings:"), s.shownNotes(rep, warningsOn), s)
}

// Warnings returns the warnings of a run and of all steps, each once. Plans, summaries, reports and messages all take
// them from here. If an action has looked again, only what it has found then counts; an assertion is another question
// each time.
func Warnings(rep *engine.Report) []Note { return notes(rep, warningsOn) }

func warningsOn(rep *engine.Report, host string) (list []engine.Finding) {
	for _, text := range rep.Warnings {
		list = append(list, engine.Finding{What: text})
	}
	for i, step := range rep.Steps[host] {
		again := func(later *engine.StepReport) bool {
			return later.Action == step.Action && later.Outputs != nil && later.Effect == engine.Reads && later.Status == engine.StatusOK && !later.Discarded
		}
		if step.Discarded || slices.ContainsFunc(rep.Steps[host][i+1:], again) {
			continue
		}
		for _, text := range step.Warnings {
			list = append(list, engine.Finding{What: text})
		}
	}
	if h := rep.Hosts[host]; h != nil {
		list = append(list, engine.Warnings(h.Findings)...)
	}
	return list
}

// WarningLines returns [Warnings] as texts that begin with their hosts.
func WarningLines(rep *engine.Report) (lines []string) {
	for _, n := range Warnings(rep) {
		if n.Advice.HasCommand() { // Any other fix may be a long shell command, which a notification would truncate.
			n.What = display.Message("%s; %s", n.What, n.Cure)
		}
		lines = append(lines, display.Message("%s: %s", display.Names(n.Hosts, mostNames), n.What))
	}
	return lines
}

func notes(rep *engine.Report, of func(*engine.Report, string) []engine.Finding) (list []Note) {
	index := map[engine.Finding]int{}
	for _, host := range rep.Order {
		for _, f := range of(rep, host) {
			words := engine.Finding{What: f.What, Cure: f.Cure} // Two steps may find the same, and give it different codes.
			i, known := index[words]
			if !known {
				i = len(list)
				index[words] = i
				list = append(list, Note{Finding: f})
			}
			if !slices.Contains(list[i].Hosts, host) {
				list[i].Hosts = append(list[i].Hosts, host)
			}
		}
	}
	return list
}

// steps writes every change by host and step, and the steps that failed.
func steps(w io.Writer, rep *engine.Report, s Style) {
	for _, host := range rep.Order {
		fmt.Fprintf(w, "%s: %s\n", display.Line(host), s.outcome(rep.Hosts[host].Outcome))
		for _, step := range rep.Steps[host] {
			for _, c := range step.Done {
				fmt.Fprintf(w, "  %-22s %s\n", step.ID, display.Wrap(describeScript(c), s.Width, reasonColumn))
			}
			for _, dir := range step.Removed {
				fmt.Fprintf(w, "  %-22s %s: removed\n", step.ID, display.Line(dir))
			}
			if step.Status == engine.StatusFailed {
				fmt.Fprintf(w, "  %-22s %s\n", step.ID, s.reason("failed:", step))
			}
		}
	}
}

// Outcome says in a few words how a run ended, on a host or on all.
func Outcome(o engine.Outcome) string {
	return map[engine.Outcome]string{
		engine.OutcomeOK:          display.Message("ok"),
		engine.OutcomeUnchanged:   display.Message("failed, nothing was changed"),
		engine.OutcomeReverted:    display.Message("failed, all changes were rolled back"),
		engine.OutcomePartial:     display.Message("failed, some changes remain"),
		engine.OutcomeInterrupted: display.Message("interrupted"),
		engine.OutcomeStopped:     display.Message("stopped before it was finished"),
		engine.OutcomeNotReached:  display.Message("not started"),
	}[o]
}

// Waiting takes the place of [Outcome] for a run that has stopped only because somebody has to act first.
func Waiting() string { return display.Message("waiting for you, nothing was changed") }

// Ending says in a few words how a run ended. Unlike [Outcome], it does not call a wait or a user's answer a failure.
func Ending(rep *engine.Report) string {
	isUnchanged := rep.Outcome == engine.OutcomeUnchanged
	switch {
	case rep.IsDeclined() && isUnchanged:
		return display.Message("stopped as you answered, nothing was changed")
	case rep.IsDeclined():
		return display.Message("stopped as you answered")
	case rep.IsWaiting() && isUnchanged:
		return Waiting()
	case rep.IsWaiting():
		return display.Message("waiting for you")
	}
	return Outcome(rep.Outcome)
}

func (s Style) outcome(o engine.Outcome) string {
	text := s.Text(Outcome(o))
	switch o {
	case engine.OutcomeOK:
		return s.paint(green, text)
	case engine.OutcomePartial, engine.OutcomeUnchanged, engine.OutcomeReverted:
		return s.paint(red, text)
	}
	return s.paint(yellow, text)
}
