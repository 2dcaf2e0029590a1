package display

import (
	"fmt"
	"strings"
	"time"
)

// Until says how far end is from now, and when it is in UTC, such as
// "in 23 hours (28 Nov, 08:28 UTC)" or "3 days ago (25 Nov, 09:10 UTC)". The date has a year
// if it is not that of now.
func Until(end, now time.Time) string { return English.Until(end, now) }

// Until is [Until] in the language.
func (l Language) Until(end, now time.Time) string {
	date := l.Say("2 Jan")
	if end.UTC().Year() != now.UTC().Year() {
		date = l.Say("2 Jan 2006")
	}
	at := end.UTC().Format(l.Say("%s, 15:04 UTC", date))
	switch d := end.Sub(now).Truncate(time.Second); {
	case d > 0:
		return l.Say("in %s (%s)", l.span(d), at)
	case d < 0:
		return l.Say("%s ago (%s)", l.span(-d), at)
	}
	return l.Say("now (%s)", at)
}

// span is a positive duration in words, in the largest unit of which there are at least two.
func (l Language) span(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < 2*time.Minute:
		return l.Count(int(d/time.Second), "second")
	case d < 2*time.Hour:
		return l.Count(int(d/time.Minute), "minute")
	case d < 2*day:
		return l.Count(int(d/time.Hour), "hour")
	case d < 2*365*day:
		return l.Count(int(d/day), "day")
	}
	return l.Count(int(d/(365*day)), "year")
}

// Count returns a number with its noun, given as for one: "1 host", "3 hosts", "2 processes".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if strings.HasSuffix(noun, "s") {
		noun += "e"
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Names joins names, such as those of hosts, for one line: "m1, m2, m3". Of more than most it
// names two: "m1, m2 and 298 more". With most 0 it names all.
func Names(list []string, most int) string {
	return English.Names(list, most)
}

// Names is [Names] in the language.
func (l Language) Names(list []string, most int) string {
	shown := list
	if most > 0 && len(list) > most {
		shown = list[:min(2, most)]
	}
	text := Line(strings.Join(shown, ", "))
	if more := len(list) - len(shown); more > 0 {
		text = l.Say("%s and %d more", text, more)
	}
	return text
}
