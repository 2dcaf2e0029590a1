package live

import (
	"fmt"
	"strings"
	"time"

	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// liveView is what the hosts of a run are doing: a line for each host that is at work, and one
// line for all that are done, have failed or wait.
type liveView struct {
	playbook string
	began    time.Time
	play     string
	stopping bool
	order    []string // the hosts of the play
	hosts    map[string]*host
	step     int // length of the longest name of a step so far
}

// host is a host of the current play.
type host struct {
	state state
	step  string
	on    string    // the machine on which it runs if that is not the host
	since time.Time // when the step began
	idle  time.Time // when it ended; zero while it runs
	note  string    // what the step is doing
	until time.Time // when it stops waiting; zero if it does not wait

	cause string // why the host has failed; the lines above the view leave that to the end of the run
}

type state int

const (
	waiting state = iota // for its turn, or for other hosts
	working
	done
	failed
)

// pause is how long a host may be between two steps and still counts as at work.
const pause = time.Second

// Emit processes the next event of the run.
func (v *liveView) Emit(e engine.Event) {
	h := v.hosts[e.Host]
	if h == nil {
		h = &host{} // also for events that belong to no host
	}
	switch e.Kind {
	case engine.RunStarted:
		v.began, v.order = e.Time, e.Hosts
		if e.Origin != nil {
			v.playbook = e.Origin.Playbook
			if e.Origin.Plan && v.playbook != advice.CheckOnly { // A check is a plan, but nobody calls it that.
				v.playbook = "plan of " + v.playbook
			}
		}
	case engine.PlayStarted:
		v.play, v.order, v.hosts = e.Play, e.Hosts, map[string]*host{}
		for _, name := range e.Hosts {
			v.hosts[name] = &host{}
		}
	case engine.StepStarted:
		*h = host{state: working, step: e.Step, on: e.On, since: e.Time, cause: h.cause}
		v.step = max(v.step, cells(e.Step))
	case engine.StepIntent:
		h.note, h.until = "changing "+subjects(e.Changes), time.Time{}
	case engine.StepWaiting, engine.ConnectionLost, engine.Reconnected:
		h.note, h.until = e.Message, e.Until
	case engine.StepRetry:
		h.note, h.until = e.Message+": "+e.Error, time.Time{}
	case engine.StepOK, engine.StepChanged, engine.StepSkipped:
		h.idle = e.Time
	case engine.StepFailed:
		h.note, h.until = "failed", time.Time{}
		if !e.Tolerated {
			h.cause = display.Summarize(e.Error)
		}
	case engine.StepReverted, engine.RevertFailed:
		h.note, h.until = "rolling back", time.Time{}
	case engine.HostUnreachable:
		h.state = failed
	case engine.HostFinished:
		h.state = done
		if e.Outcome != engine.OutcomeOK {
			h.state = failed
		}
	case engine.Interrupted:
		v.stopping = true
	}
}

func subjects(changes []engine.Change) string {
	names := make([]string, len(changes))
	for i, c := range changes {
		names[i] = c.Subject
	}
	return display.Names(names, 4)
}

// Lines returns the view at a time, in at most as many lines as fit on the terminal. Each is
// shorter than columns.
func (v *liveView) Lines(columns, rows int, now time.Time) []string {
	if v.began.IsZero() { // No run has begun.
		return nil
	}
	groups := map[state][]string{}
	for _, name := range v.order {
		s := waiting
		if h := v.hosts[name]; h != nil {
			s = h.state
			if s == working && !h.idle.IsZero() && now.Sub(h.idle) > pause {
				s = waiting
			}
		}
		groups[s] = append(groups[s], name)
	}
	lines := []string{v.title(now)}
	add := func(what string, s state) {
		if len(groups[s]) > 0 {
			lines = append(lines, "  "+what+": "+display.Names(groups[s], 8))
		}
	}
	add("done", done)
	add("failed", failed)
	room := max(1, rows-len(lines)-3) // for the other lines, and the cursor
	shown := groups[working]
	if len(shown) > room {
		shown = shown[:room-1]
	}
	lines = append(lines, v.table(shown, now)...)
	if more := len(groups[working]) - len(shown); more > 0 {
		lines = append(lines, "  and "+display.Count(more, "more host")+" at work")
	}
	if v.play != "" {
		add("waiting", waiting)
	}
	for i := range lines {
		lines[i] = cut(lines[i], columns-1)
	}
	return lines[:min(len(lines), max(1, rows-1))]
}

func (v *liveView) title(now time.Time) string {
	text := display.Line(v.playbook)
	if v.play == "" {
		text += ": connecting to " + display.Count(len(v.order), "host")
	} else if v.play != v.playbook {
		text += ": " + display.Line(v.play)
	}
	if text += ", " + display.Duration(now.Sub(v.began)); v.stopping {
		text += ", stopping after the current step"
	}
	return text
}

// table has a line for each host that is at work: its step, for how long, and what the step is
// doing.
func (v *liveView) table(names []string, now time.Time) []string {
	width := 0
	for _, name := range v.order {
		width = max(width, cells(name))
	}
	var lines []string
	for _, name := range names {
		h := v.hosts[name]
		note := h.note
		if left := h.until.Sub(now); left > 0 {
			note = "waiting up to " + display.Duration(left) + ": " + note
		}
		if h.cause != "" {
			note = strings.TrimPrefix(note+"; "+h.cause, "; ")
		}
		if h.on != "" {
			note = strings.TrimSuffix("on "+h.on+": "+note, ": ")
		}
		line := fmt.Sprintf("  %-*s  %-*s %5s  %s", width, display.Line(name), v.step, display.Line(h.step), display.Duration(now.Sub(h.since)), display.Line(note))
		lines = append(lines, strings.TrimRight(line, " "))
	}
	return lines
}

// cut shortens a line to a number of cells of the terminal.
func cut(line string, most int) string {
	if cells(line) <= most {
		return line
	}
	const dots = "..."
	for i, r := range line {
		if most -= cells(string(r)); most < len(dots) {
			return line[:i] + dots
		}
	}
	return line
}

// cells returns how many cells of the terminal a text takes at most: characters of East Asian
// scripts and emoji take two.
func cells(text string) int {
	n := 0
	for _, r := range text {
		n++
		if r >= 0x1100 {
			n++
		}
	}
	return n
}
