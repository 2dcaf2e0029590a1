// Package schedule compares the times of a systemd timer with maintenance windows, and with the time in which
// certificates are due. A run does not wait, so a timer that misses either one succeeds every time and renews nothing.
package schedule

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/actions"
)

const day = 24 * time.Hour

// Schedule says when a timer starts.
type Schedule struct {
	Calendar string // as in OnCalendar=
	Delay    string // as in RandomizedDelaySec=; each machine picks a delay up to this one, and keeps it
}

// Fit is how often a schedule starts inside the windows. A higher one is better.
type Fit int

// The fits.
const (
	Never     Fit = iota
	Unknown       // The schedule has a form that this package does not read.
	Sometimes     // It depends on the machine's delay or on the season, or there are months between two such starts.
	Regularly
)

// Windows are the maintenance windows of one or more clusters.
type Windows struct {
	// byHost has the windows that must all be open for one host. Hosts with the same ones share an item.
	byHost [][]actions.WindowHours
	needs  []need
	seen   map[string]bool
}

// Add adds the windows of one cluster, and the time in which a timer has to renew its certificates.
func (w *Windows) Add(hours []actions.WindowHours, due Due) {
	hosts := []string{""} // A host without windows has to be renewed in time, too.
	byName := map[string][]actions.WindowHours{}
	for _, h := range hours {
		if byName[h.Host] == nil {
			hosts = append(hosts, h.Host)
		}
		byName[h.Host] = append(byName[h.Host], h)
	}
	for _, host := range hosts {
		regular := slices.DeleteFunc(slices.Clone(byName[host]), func(h actions.WindowHours) bool { return h.Cycle() == 0 })
		if len(regular) > 0 && w.isNew(regular) {
			w.byHost = append(w.byHost, regular)
		}
		if due.Time > 0 && w.isNew(due.Time, byName[host]) {
			w.needs = append(w.needs, need{due, byName[host]})
		}
	}
}

// isNew reports whether it is called with these values for the first time.
func (w *Windows) isNew(values ...any) bool {
	if w.seen == nil {
		w.seen = map[string]bool{}
	}
	key := fmt.Sprint(values...)
	wasSeen := w.seen[key]
	w.seen[key] = true
	return !wasSeen
}

// Empty reports whether there are no regular hours, so that any time of day will do.
func (w *Windows) Empty() bool { return len(w.byHost) == 0 }

// Judge returns how well a schedule fits in the year from now on, and the position of a window that it fits worst.
func (w *Windows) Judge(s Schedule, now time.Time) (fit Fit, window string) {
	return w.judge(s, now, 1)
}

// judge is Judge for a window that must stay open for some multiple of the delay.
func (w *Windows) judge(s Schedule, now time.Time, multiple int) (fit Fit, window string) {
	e, isEvent := parseEvent(s.Calendar)
	delay, isSpan := parseSpan(s.Delay)
	fit = Regularly
	for _, hours := range w.byHost {
		hostFit := Unknown
		if isEvent && isSpan {
			hostFit = fitOf(e, time.Duration(multiple)*delay, hours, now)
		}
		if hostFit < fit {
			fit, window = hostFit, hours[0].Step.String()
		}
	}
	return fit, window
}

// fitOf judges the starts of an event for one host.
func fitOf(e event, delay time.Duration, hours []actions.WindowHours, now time.Time) Fit {
	// A monthly timer may pause for five weeks, and the change of the clocks may cost a window one opening.
	longestPause := 36 * day
	for _, h := range hours {
		longestPause = max(longestPause, 2*h.Cycle()+day)
	}
	until := now.Add(365*day + longestPause)
	fit, lastSure, isRegular := Never, now, true
	for _, start := range e.starts(now, until) {
		may, isSure := startsInside(start, delay, hours, actions.WindowHours.Contains)
		if may {
			fit = Sometimes
		}
		if isSure {
			isRegular = isRegular && start.Sub(lastSure) <= longestPause
			lastSure = start
		}
	}
	if isRegular && until.Sub(lastSure) <= longestPause {
		return Regularly
	}
	return fit
}

// startsInside reports whether all windows are open after some of the possible delays, and after all of them.
func startsInside(start time.Time, delay time.Duration, hours []actions.WindowHours, isOpen func(actions.WindowHours, time.Time) bool) (some, all bool) {
	step := max(5*time.Minute, delay/300) // Up to a delay of a day, no window is so short that it is overlooked.
	latest := max(0, delay-time.Second)
	all = true
	for waited := time.Duration(0); waited < latest+step; waited += step {
		at := start.Add(min(waited, latest))
		isClosed := slices.ContainsFunc(hours, func(h actions.WindowHours) bool { return !isOpen(h, at) })
		some, all = some || !isClosed, all && !isClosed
	}
	return some, all
}

// Choose returns a schedule that fits regularly. That is the given one if it does, or if no other one does.
// It changes only the parts that are free. A calendar that it chooses starts daily, so that the certificates are
// also checked on the days on which the window stays closed.
func (w *Windows) Choose(given Schedule, calendarIsFree, delayIsFree bool, now time.Time) Schedule {
	if fit, _ := w.Judge(given, now); fit == Regularly {
		return given
	}
	calendars, delays := []string{given.Calendar}, []string{given.Delay}
	if calendarIsFree {
		calendars = w.dailyOpenings(now)
	}
	if delayIsFree {
		delays = []string{given.Delay, "1h", "30min", "15min", "5min", "0"}
	}
	for _, multiple := range []int{2, 1} { // If the window lasts twice the delay, even the latest start leaves time for the run.
		for _, delay := range delays {
			for _, calendar := range calendars {
				if fit, _ := w.judge(Schedule{calendar, delay}, now, multiple); fit == Regularly {
					return Schedule{calendar, delay}
				}
			}
		}
	}
	return given
}

// dailyOpenings returns a calendar for each time of day at which a window opens.
func (w *Windows) dailyOpenings(now time.Time) []string {
	var calendars []string
	for _, h := range slices.Concat(w.byHost...) {
		for _, opening := range h.Openings(now) {
			calendars = append(calendars, dailyAt(opening))
		}
	}
	slices.Sort(calendars)
	return slices.Compact(calendars)
}

// dailyAt returns the calendar for the time of day that the clocks of t's zone show at t.
func dailyAt(t time.Time) string {
	const layout = "*-*-* 15:04:05"
	zone := t.Location().String()
	_, nextChange := t.ZoneBounds()
	switch {
	case t.Location() == time.Local:
		return t.Format(layout)
	case nextChange.IsZero() && !strings.Contains(zone, "/"): // systemd knows no zones such as UTC+9.
		return t.UTC().Format(layout) + " UTC"
	}
	return t.Format(layout) + " " + zone
}
