package main

import (
	"slices"
	"strings"
)

// temporalCron returns the expressions for Temporal that together mean what a line of a crontab means.
//
// If a line restricts both the day of the month and the day of the week, cron starts on days that match either,
// but Temporal only on days that match both. Such a line becomes two expressions, one for each kind of day. As in
// cron, a field that begins with * does not count as restricted. Temporal itself reports what is malformed.
func temporalCron(line string) []string {
	times, _, _ := strings.Cut(line, "#")
	fields := strings.Fields(times)
	minute := 0
	if len(fields) > 0 && strings.Contains(fields[0], "TZ=") {
		minute++
	}
	switch len(fields) - minute {
	case 5, 6: // Temporal allows a year as the sixth field,
	case 7: // and with it a second before the minute.
		minute++
	default:
		return []string{line}
	}
	dayOfMonth, dayOfWeek := minute+2, minute+4
	if strings.HasPrefix(fields[dayOfMonth], "*") || strings.HasPrefix(fields[dayOfWeek], "*") {
		return []string{line}
	}
	ignoring := func(field int) string {
		changed := slices.Clone(fields)
		changed[field] = "*"
		return strings.Join(changed, " ")
	}
	return []string{ignoring(dayOfWeek), ignoring(dayOfMonth)}
}
