package cli

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"certbook/actions"
	"certbook/cmd/internal/schedule"
	"certbook/engine"
	"certbook/engine/timer"
	"certbook/schema/display"
)

// timerWindows are the maintenance windows that a timer has to meet, and the times in which certificates are due.
type timerWindows struct {
	schedule.Windows
	unknown []string // the positions of the windows whose hours only a run can tell
}

// add adds the windows of one cluster's plan.
func (w *timerWindows) add(plan *engine.Plan) {
	hours, unknown := actions.Windows(plan)
	w.Add(hours, schedule.DueOf(plan))
	for _, pos := range unknown {
		if !slices.Contains(w.unknown, pos.String()) {
			w.unknown = append(w.unknown, pos.String())
		}
	}
}

// fitTimer moves a new timer into the windows, as far as the user has not chosen its times.
func (w *timerWindows) fitTimer(notices io.Writer, unit *timer.Timer, calendarIsFree, delayIsFree bool) error {
	given := schedule.Schedule{Calendar: unit.Calendar, Delay: unit.Delay}
	chosen := w.Choose(given, calendarIsFree, delayIsFree, time.Now())
	if chosen != given {
		unit.Calendar, unit.Delay = chosen.Calendar, chosen.Delay
		fmt.Fprintf(notices, "to start inside the maintenance window, the timer gets --calendar '%s' --delay %s\n", chosen.Calendar, chosen.Delay)
	}
	return w.check(notices, []schedule.Schedule{chosen})
}

// givenTimes is the reverse of fitTimer: it returns the --calendar and --delay with which a timer was installed. Times
// that can miss the windows are not worth keeping, and count as not given.
func (w *timerWindows) givenTimes(installed []schedule.Schedule) (flags []timerFlag) {
	if len(installed) == 0 {
		return nil
	}
	times, now := installed[0], time.Now()
	usual := schedule.Schedule{Calendar: timer.Calendar, Delay: timer.Delay}
	fit, _ := w.Judge(times, now)
	if fit == schedule.Never || fit == schedule.Sometimes || times == w.Choose(usual, true, true, now) {
		return nil
	}
	if times != w.Choose(schedule.Schedule{Calendar: usual.Calendar, Delay: times.Delay}, true, false, now) {
		flags = append(flags, timerFlag{"calendar", times.Calendar})
	}
	if times != w.Choose(schedule.Schedule{Calendar: times.Calendar, Delay: usual.Delay}, false, true, now) {
		flags = append(flags, timerFlag{"delay", times.Delay})
	}
	return flags
}

// checkInstalled judges the timers in a directory that run the same documents as the arguments of this command.
func (w *timerWindows) checkInstalled(notices io.Writer, dir string, docs documents, args ...string) error {
	var schedules []schedule.Schedule
	for _, installed := range schedule.Installed(dir) {
		if runsSameDocuments(installed.Command, docs, args) {
			schedules = append(schedules, installed.Schedules...)
		}
	}
	if len(schedules) > 0 {
		return w.check(notices, schedules)
	}
	w.warnOfUnknown(notices)
	if !w.Empty() {
		fmt.Fprintln(notices, "warning: no timer of this machine runs this command, so it was not checked whether it starts inside the "+
			"maintenance window; make sure that your scheduler does, or use 'certbook install-timer', which chooses such a time")
	}
	return nil
}

func (w *timerWindows) warnOfUnknown(notices io.Writer) {
	for _, pos := range w.unknown {
		fmt.Fprintf(notices, "warning: %s: only a run can tell the hours of this maintenance window; make sure that the timer starts inside it\n", pos)
	}
}

// check returns an error if a timer with these schedules can let a certificate expire, and warns if that is not certain.
func (w *timerWindows) check(notices io.Writer, schedules []schedule.Schedule) error {
	w.warnOfUnknown(notices)
	if err := w.checkHours(notices, schedules); err != nil {
		return err
	}
	return w.checkChances(notices, schedules)
}

// checkChances returns an error if a timer can miss the whole time in which a certificate is due, and warns if a
// single failure would be enough for that.
func (w *timerWindows) checkChances(notices io.Writer, schedules []schedule.Schedule) error {
	times := describeTimes(schedules...)
	if year, ends := schedule.LastYear(schedules); ends {
		return display.Errorf("with %s, the timer stops for good after %d; write * for the year", times, year)
	}
	short, isKnown := w.Shortage(schedules, time.Now())
	if !isKnown {
		fmt.Fprintf(notices, "warning: cannot tell whether a timer with %s starts at least twice within renew_before; make sure that it does\n", times)
	}
	if short == nil {
		return nil
	}
	advice := display.Message("give it a more frequent --calendar, or a shorter --delay")
	if short.Window != "" {
		advice = display.Message("only starts inside the maintenance window at %s count; give the timer more of them", short.Window)
	}
	if days := int(short.Enough.Hours()/24) + 2; days < 200 { // With more, a certificate of a year would be due for most of its life.
		advice = display.Message("%s, or raise %s to %dd", advice, short.Setting, days)
	}
	from, to, limit := short.From.Format(time.DateOnly), short.To.Format(time.DateOnly), display.Duration(short.Time)
	if short.Chances == 0 {
		problem := display.Message("with %s, the timer may have no chance to renew between %s and %s; %s is only %s, so a certificate could expire",
			times, from, to, short.Setting, limit)
		return withNext(errors.New(problem), advice)
	}
	fmt.Fprintf(notices, "warning: with %s, the timer may have only one chance to renew between %s and %s; %s is only %s, so one failure "+
		"could let a certificate expire; %s\n", times, from, to, short.Setting, limit, advice)
	return nil
}

// describeTimes returns schedules as the flags of install-timer.
func describeTimes(schedules ...schedule.Schedule) string {
	var flags []string
	for _, s := range schedules {
		flags = append(flags, fmt.Sprintf("--calendar '%s' --delay %s", s.Calendar, s.Delay))
	}
	return display.Line(strings.Join(flags, " and "))
}

// checkHours returns an error if none of the schedules ever starts inside the windows, and warns if that is not certain.
func (w *timerWindows) checkHours(notices io.Writer, schedules []schedule.Schedule) error {
	if w.Empty() {
		return nil
	}
	var times, window string
	best := schedule.Never
	for _, s := range schedules {
		if fit, worst := w.Judge(s, time.Now()); fit >= best {
			best, window = fit, worst
			times = describeTimes(s)
		}
	}
	advice := "run 'certbook install-timer' without --calendar and --delay, and it chooses a time inside the window"
	if !w.hasDailyTime() {
		advice = "no single time of day is inside all windows, so give 'certbook install-timer' several, or --calendar '*:0/30' --delay 5min"
	}
	switch best {
	case schedule.Never:
		return withNext(fmt.Errorf("with %s, the timer never starts inside the maintenance window at %s, so it would renew nothing (a calendar without a zone is in this machine's time)", times, window), advice)
	case schedule.Sometimes:
		fmt.Fprintf(notices, "warning: with %s, the timer may miss the maintenance window at %s for months; %s\n", times, window, advice)
	case schedule.Unknown:
		fmt.Fprintf(notices, "warning: cannot tell whether a timer with %s starts inside the maintenance window at %s; make sure that it does\n", times, window)
	}
	return nil
}

// hasDailyTime reports whether install-timer can find times by itself.
func (w *timerWindows) hasDailyTime() bool {
	chosen := w.Choose(schedule.Schedule{Calendar: timer.Calendar, Delay: timer.Delay}, true, true, time.Now())
	fit, _ := w.Judge(chosen, time.Now())
	return fit == schedule.Regularly
}

// runsSameDocuments reports whether the command of a timer has these inventories and overlays and no others, and
// all of these arguments. timerCommand has made its paths absolute.
func runsSameDocuments(command []string, docs documents, args []string) bool {
	isSame := func(inUnit, given string) bool {
		full, _ := filepath.Abs(given)
		return inUnit == given || inUnit == full
	}
	valuesOf := func(flag string) (values []string) {
		for _, word := range command {
			if value, isFlag := strings.CutPrefix(word, flag+"="); isFlag {
				values = append(values, value)
			}
		}
		return values
	}
	isMissing := func(arg string) bool {
		return !slices.ContainsFunc(command, func(word string) bool { return isSame(word, arg) })
	}
	hasSameHosts := slices.EqualFunc(valuesOf("--inventory"), docs.Inventories(), isSame)
	hasSameOverlays := slices.EqualFunc(valuesOf("--overlay"), docs.Overlays, isSame)
	isUnattended := slices.Contains(command, "--unattended")
	return isUnattended && hasSameHosts && hasSameOverlays && !slices.ContainsFunc(args, isMissing)
}
