package schedule

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/schema/lazy"
)

// This file reads times as systemd.time(7) describes them. 'systemd-analyze calendar' could list the starts, but
// older systems lack it, and units may be printed on a machine without systemd.

// event is a parsed value of OnCalendar=. Each list has the numbers that match.
type event struct {
	weekdays                []int // 0 is Monday.
	years, months, days     []int
	hours, minutes, seconds []int
	zone                    *time.Location
	daysAreFromEnd          bool // 1 is the last day of the month.
}

var shorthands = map[string]string{
	"minutely": "*:*", "hourly": "*:00", "daily": "00:00", "weekly": "mon", "monthly": "*-*-01",
	"quarterly": "*-01/3-01", "semiannually": "*-01,07-01", "yearly": "*-01-01", "annually": "*-01-01",
	"semi-annually": "*-01,07-01", "biannually": "*-01,07-01", "bi-annually": "*-01,07-01", "anually": "*-01-01",
}

// weekdayNumbers has the long names first, so that they are replaced as a whole.
var weekdayNumbers = strings.NewReplacer(
	"monday", "0", "tuesday", "1", "wednesday", "2", "thursday", "3", "friday", "4", "saturday", "5", "sunday", "6",
	"mon", "0", "tue", "1", "wed", "2", "thu", "3", "fri", "4", "sat", "5", "sun", "6", "-", "..",
)

// finalYear is the last year that a calendar of systemd can name.
const finalYear = 2199

// parseEvent parses "[WEEKDAYS] [[YEAR-]MONTH-DAY] [HOUR:MINUTE[:SECOND]] [ZONE]". ok is false for anything else,
// such as fractions of a second.
func parseEvent(text string) (e event, ok bool) {
	e.zone = time.Local
	weekdays, date, clock := "*", "*-*-*", "00:00:00"
	for i, word := range strings.Fields(text) {
		lower := strings.ToLower(word)
		if long, isShort := shorthands[lower]; isShort {
			lower = long
		}
		isNumeric := strings.ContainsAny(lower[:1], "*0123456789")
		switch {
		case isNumeric && strings.Contains(lower, ":"):
			clock = lower
		case isNumeric:
			date = lower
		case i == 0:
			weekdays = weekdayNumbers.Replace(strings.TrimSuffix(lower, ","))
		default:
			var err error
			if e.zone, err = time.LoadLocation(word); err != nil {
				return e, false
			}
		}
	}
	if month, days, isFromEnd := strings.Cut(date, "~"); isFromEnd {
		days = untilEndOfMonth().ReplaceAllString(days, "1..$1")
		if strings.Contains(days, "/") {
			return e, false
		}
		date, e.daysAreFromEnd = month+"-"+days, true
	}
	dateParts, clockParts := strings.Split(date, "-"), strings.Split(clock, ":")
	if len(dateParts) == 2 {
		dateParts = slices.Insert(dateParts, 0, "*")
	}
	if len(clockParts) == 2 {
		clockParts = append(clockParts, "0")
	}
	if len(dateParts) != 3 || len(clockParts) != 3 {
		return e, false
	}
	e.weekdays = numbers(weekdays, 0, 6)
	e.years, e.months, e.days = numbers(dateParts[0], 1970, finalYear), numbers(dateParts[1], 1, 12), numbers(dateParts[2], 1, 31)
	e.hours, e.minutes, e.seconds = numbers(clockParts[0], 0, 23), numbers(clockParts[1], 0, 59), numbers(clockParts[2], 0, 59)
	lists := [][]int{e.weekdays, e.years, e.months, e.days, e.hours, e.minutes, e.seconds}
	return e, !slices.ContainsFunc(lists, func(list []int) bool { return list == nil })
}

// untilEndOfMonth matches days that repeat daily. After a tilde, 7/1 is the last week of the month.
var untilEndOfMonth = lazy.Regexp(`(\d+)/1\b`)

var rangePattern = lazy.Regexp(`^(\d{1,4})(?:\.\.(\d{1,4}))?(?:/([1-9]\d?))?$`)

// numbers returns what *, or a list such as 1,5..7,20/2 matches between two bounds. It is nil for an invalid text.
func numbers(text string, lowest, highest int) []int {
	if text == "*" {
		text = strconv.Itoa(lowest) + "/1"
	}
	var list []int
	for item := range strings.SplitSeq(text, ",") {
		match := rangePattern().FindStringSubmatch(item)
		if match == nil {
			return nil
		}
		first, _ := strconv.Atoi(match[1])
		last, step := first, 1
		if match[3] != "" {
			last = highest
			step, _ = strconv.Atoi(match[3])
		}
		if match[2] != "" {
			last, _ = strconv.Atoi(match[2])
		}
		if first < lowest || last < first || last > highest {
			return nil
		}
		for n := first; n <= last; n += step {
			list = append(list, n)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// starts returns the times between two others at which the event occurs, at most one in each minute.
func (e event) starts(from, until time.Time) []time.Time {
	var starts []time.Time
	year, month, day := from.In(e.zone).Date()
	for date := time.Date(year, month, day, 0, 0, 0, 0, time.UTC); date.Before(until); date = date.AddDate(0, 0, 1) {
		if !e.occursOn(date) {
			continue
		}
		for _, hour := range e.hours {
			for _, minute := range e.minutes {
				start := time.Date(date.Year(), date.Month(), date.Day(), hour, minute, e.seconds[0], 0, e.zone)
				if start.After(from) && start.Before(until) {
					starts = append(starts, start)
				}
			}
		}
	}
	return starts
}

func (e event) occursOn(date time.Time) bool {
	sinceMonday := (int(date.Weekday()) + 6) % 7
	isInMonth := slices.Contains(e.years, date.Year()) && slices.Contains(e.months, int(date.Month()))
	day := date.Day()
	if e.daysAreFromEnd {
		day = time.Date(date.Year(), date.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day() + 1 - date.Day()
	}
	return isInMonth && slices.Contains(e.days, day) && slices.Contains(e.weekdays, sinceMonday)
}

var spanPart = lazy.Regexp(`^ *(\d{1,6}(?:\.\d+)?) *([a-zM]*) *`)

var spanUnits = map[string]time.Duration{
	"": time.Second, "s": time.Second, "sec": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day,
	"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
	"M": 2629800 * time.Second, "month": 2629800 * time.Second, "months": 2629800 * time.Second,
}

// parseSpan parses a time span of at most a year, such as 2h, "1h 30min" or 600.
func parseSpan(text string) (span time.Duration, ok bool) {
	for text != "" {
		match := spanPart().FindStringSubmatch(text)
		if match == nil || spanUnits[match[2]] == 0 {
			return 0, false
		}
		count, _ := strconv.ParseFloat(match[1], 64)
		span += time.Duration(count * float64(spanUnits[match[2]]))
		text = text[len(match[0]):]
	}
	return span, span >= 0 && span <= year
}
