package view

import (
	_ "embed" // the parts of the page
	"html/template"
	"io"
	"slices"
	"time"

	"certbook/actions/evidence"
	"certbook/schema/display"
)

//go:embed page.html
var pageHTML string

//go:embed page.css
var pageCSS string

// month is a sheet of the calendar.
type month struct {
	Name  string
	Weeks [][7]day // from Monday
	Days  []day    // those on which clusters expire, or the first of them
	More  int      // clusters that expire on the others
}

type day struct {
	Date     time.Time // zero outside the month
	Clusters []FleetCluster
	Today    bool
	Tone     string
}

// calendar has the clusters by the day on which they expire, in UTC, from this month to the same one next year.
type calendar struct {
	Months                 []month
	Before, After, Unknown []FleetCluster
}

func (d *FleetDocument) calendar() (c calendar) {
	now := d.Time.UTC()
	first := time.Date(now.Year(), now.Month(), 1, 0, 0, 0, 0, time.UTC)
	end, on := first.AddDate(1, 1, 0), map[string][]FleetCluster{}
	for _, cluster := range slices.SortedStableFunc(slices.Values(d.Clusters), byExpiry) {
		switch at := cluster.Expires.UTC(); {
		case at.IsZero():
			c.Unknown = append(c.Unknown, cluster)
		case at.Before(first):
			c.Before = append(c.Before, cluster)
		case !at.Before(end):
			c.After = append(c.After, cluster)
		default:
			on[at.Format(time.DateOnly)] = append(on[at.Format(time.DateOnly)], cluster)
		}
	}
	for date := first; date.Before(end); date = date.AddDate(0, 0, 1) {
		if date.Day() == 1 {
			c.Months = append(c.Months, month{Name: date.Format("January 2006")})
		}
		key := date.Format(time.DateOnly)
		c.Months[len(c.Months)-1].add(day{Date: date, Clusters: on[key], Today: key == now.Format(time.DateOnly), Tone: tone(on[key]...)})
	}
	return c
}

func (m *month) add(d day) {
	const mostDays = 4
	weekday := (int(d.Date.Weekday()) + 6) % 7
	if weekday == 0 || m.Weeks == nil {
		m.Weeks = append(m.Weeks, [7]day{})
	}
	m.Weeks[len(m.Weeks)-1][weekday] = d
	if d.Clusters != nil && len(m.Days) < mostDays {
		m.Days = append(m.Days, d)
	} else {
		m.More += len(d.Clusters)
	}
}

// tone returns the class with the color for the worst of some clusters.
func tone(clusters ...FleetCluster) string {
	return map[level]string{good: "good", pending: "minor", minor: "minor", failed: "bad", broken: "bad", urgent: "bad"}[(&FleetDocument{Clusters: clusters}).worst()]
}

// HTML writes a web page without any reference to another file.
func (d *FleetDocument) HTML(w io.Writer) error {
	page, err := template.New("page").Funcs(template.FuncMap{
		"names":  func(clusters []FleetCluster) string { return display.Names(names(clusters), 3) },
		"tone":   func(c FleetCluster) string { return tone(c) },
		"reason": func(c FleetCluster) string { return c.reason(display.English) },
		"advice": FleetCluster.advice,
		"date":   func(layout string, t time.Time) string { return t.UTC().Format(layout) },
		"days":   func(t time.Time) int { return int(t.Sub(d.Time).Hours() / 24) },
	}).Parse(pageHTML)
	if err != nil {
		return err
	}
	reasons := d.reasons()
	label, command := d.next(display.English)
	return page.Execute(w, struct {
		*FleetDocument
		evidence.Frame
		Title, Tone, Label, Next string
		Conclusion               []string
		Calendar                 calendar
		Reasons                  [][]FleetCluster
		List                     []FleetCluster
	}{
		d, evidence.NewFrame(template.CSS(pageCSS)),
		d.title(display.English), tone(d.Clusters...), label, command, d.conclusion(display.English), d.calendar(), reasons[:min(len(reasons), 10)], d.worstFirst(),
	})
}
