package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"certbook/actions"
	"certbook/engine"
	"certbook/schema"
)

// A chance is a start of the timer at which all windows are open, whatever the delay of the machine is. A certificate
// may become due at any time, so the timer needs a chance in every span that is as long as certificates are due.

const year = 365 * day

// Due is for how long before their expiry a run renews certificates. The zero value is for a run that renews none.
type Due struct {
	Time    time.Duration
	Setting string // what the user has to raise for a longer time
}

// DueOf returns the shortest such time on the masters and workers of a plan.
func DueOf(plan *engine.Plan) (shortest Due) {
	if plan.BasedOn == "check" || plan.BasedOn == "extend-ca" { // They have renew_before, but are not there to renew.
		return shortest
	}
	overrides := map[string]map[string]schema.Value{}
	for _, step := range plan.StepsOf("renew-certs") {
		overrides[step.Host] = step.Written.With
	}
	for name, host := range plan.Hosts {
		due := dueOn(host.Vars, overrides[name])
		if due.Time > 0 && (shortest.Time == 0 || due.Time < shortest.Time) {
			shortest = due
		}
	}
	return shortest
}

// dueOn returns the time for a host with some variables. An overlay may have given the step that renews other arguments.
func dueOn(vars map[string]any, arguments map[string]schema.Value) Due {
	due := Due{durationOf(vars["renew_before"]), "renew_before"}
	if before, isGiven := arguments["before"]; isGiven && durationOf(before.Plain()) > 0 {
		due = Due{durationOf(before.Plain()), fmt.Sprintf("before (%s)", before.Pos())}
	}
	if vars["force"] == true && due.Time > 0 { // Every run renews, so the time is the whole life of a certificate.
		due = Due{cmp.Or(durationOf(vars["validity"]), year), "validity"}
	}
	return due
}

// durationOf returns 0 for anything but a duration, such as an expression.
func durationOf(value any) time.Duration {
	parsed, _ := schema.ParseDuration(fmt.Sprint(value))
	return parsed.Std()
}

// need is what a timer has to meet on one host.
type need struct {
	Due
	hours []actions.WindowHours
}

// Shortage is a span in which a timer has fewer than two chances, although a certificate could be due all that time.
type Shortage struct {
	Due
	Chances  int
	From, To time.Time
	Window   string        // the position of a window of that host, or ""
	Enough   time.Duration // If certificates are due for so long, there are always two chances.
}

// Shortage returns the worst shortage of a timer with some schedules from now on, or nil if there is none. isKnown is
// false if a schedule has a form that this package does not read.
func (w *Windows) Shortage(schedules []Schedule, now time.Time) (worst *Shortage, isKnown bool) {
	var enough time.Duration
	for _, n := range w.needs {
		span := min(n.Time, 2*year)
		chances, isKnown := n.chances(schedules, now, now.Add(year+2*span))
		if !isKnown {
			return nil, false
		}
		for count := range 2 {
			from, to := longestSpan(chances, count)
			enough = max(enough, to.Sub(from))
			if to.Sub(from) > span && (worst == nil || count < worst.Chances) {
				worst = &Shortage{Due: n.Due, Chances: count, From: from, To: to, Window: n.window()}
			}
		}
	}
	if worst != nil {
		worst.Enough = enough
	}
	return worst, true
}

// LastYear returns the last year in which a timer with some schedules starts. ends is false if it goes on for ever,
// or if a schedule has a form that this package does not read.
func LastYear(schedules []Schedule) (last int, ends bool) {
	for _, s := range schedules {
		e, isEvent := parseEvent(s.Calendar)
		if !isEvent {
			return 0, false
		}
		last = max(last, slices.Max(e.years))
	}
	return last, last > 0 && last < finalYear
}

func (n need) window() string {
	if len(n.hours) == 0 {
		return ""
	}
	return n.hours[0].Step.String()
}

// chance is the time within which a run starts.
type chance struct{ earliest, latest time.Time }

// chances returns the chances between two times in their order, with these two times at its ends.
func (n need) chances(schedules []Schedule, from, until time.Time) (list []chance, isKnown bool) {
	isOpen := func(h actions.WindowHours, t time.Time) bool { return h.Contains(t) && !h.IsFrozen(t) }
	for _, s := range schedules {
		e, isEvent := parseEvent(s.Calendar)
		delay, isSpan := parseSpan(s.Delay)
		if !isEvent || !isSpan {
			return nil, false
		}
		for _, start := range e.starts(from, until) {
			if _, isSure := startsInside(start, delay, n.hours, isOpen); isSure {
				list = append(list, chance{start, start.Add(delay)})
			}
		}
	}
	slices.SortFunc(list, func(a, b chance) int { return a.earliest.Compare(b.earliest) })
	return slices.Concat([]chance{{from, from}}, list, []chance{{until, until}}), true
}

// longestSpan returns the longest span that may have no more than a number of chances in it.
func longestSpan(chances []chance, count int) (from, to time.Time) {
	for i, first := range chances {
		last := chances[min(i+1+count, len(chances)-1)]
		if last.latest.Sub(first.earliest) > to.Sub(from) {
			from, to = first.earliest, last.latest
		}
	}
	return from, to
}
