package view

import (
	_ "embed" // the parts of the page
	"html/template"
	"io"
	"slices"
	"strings"
	"time"

	"certbook/actions/evidence"
	"certbook/schema/display"
)

//go:embed page.html
var pageHTML string

//go:embed page.css
var pageCSS string

const (
	// A table with more than foldedAbove rows shows only the first shownRows, until the reader opens the rest.
	foldedAbove = 100
	shownRows   = 25

	mostNotes = 10
)

// page is what the templates get.
type page struct {
	evidence.Frame
	Verdict, Tone, Title string
	Lead                 []string
	Facts                []fact
	NextLabel, Next      string

	Clusters  folded[FleetCluster] // on the page of a check, a plan, a run or a status
	Runs      folded[reportRow]    // on the page of a rollout's report
	Notes     [][]FleetCluster
	MoreNotes int
	Expiries  expiryChart
}

// folded is a table whose rows may be too many to show at once.
type folded[Row any] struct{ Shown, Hidden []Row }

func fold[Row any](rows []Row) folded[Row] {
	if len(rows) <= foldedAbove {
		return folded[Row]{Shown: rows}
	}
	return folded[Row]{Shown: rows[:shownRows], Hidden: rows[shownRows:]}
}

// HTML writes a web page without any reference to another file.
func (d *FleetDocument) HTML(w io.Writer) error {
	p := page{
		Verdict:  "Fleet " + d.Command + ", " + minute(d.Time),
		Tone:     tone(d.Clusters...),
		Title:    d.title(display.English),
		Lead:     d.conclusion(display.English),
		Clusters: fold(d.worstFirst()),
	}
	p.NextLabel, p.Next = d.next(display.English)
	return d.writePage(w, p)
}

func (r *RolloutReport) html(w io.Writer) error {
	rows := r.rows()
	if len(rows) > foldedAbove { // What has gone wrong must not be folded away.
		order := []string{"bad", "minor", "good", "none"}
		slices.SortStableFunc(rows, func(a, b reportRow) int { return slices.Index(order, a.Tone()) - slices.Index(order, b.Tone()) })
	}
	s := r.summary()
	return r.Status.writePage(w, page{Verdict: "Report of a rollout", Tone: s.Tone, Title: s.Title, Lead: s.Lead, Facts: s.Facts, Runs: fold(rows)})
}

// writePage adds the parts that all pages of a fleet have, and writes the page.
func (d *FleetDocument) writePage(w io.Writer, p page) error {
	templates, err := template.New("page").Funcs(template.FuncMap{
		"names":     func(clusters []FleetCluster) string { return display.Names(names(clusters), 3) },
		"tone":      func(c FleetCluster) string { return tone(c) },
		"reason":    func(c FleetCluster) string { return c.reason(display.English) },
		"advice":    FleetCluster.advice,
		"labels":    FleetCluster.labelList,
		"renewed":   Operation.renewedText,
		"short":     func(text string) string { return display.Short(text, 120) },
		"text":      display.Line,
		"date":      date,
		"minute":    minute,
		"timestamp": timestamp,
		"timeLeft":  d.timeLeft,
		"yearLeft":  d.percentOfYearLeft,
	}).Parse(pageHTML)
	if err != nil {
		return err
	}
	notes := d.reasons()
	p.Notes = notes[:min(len(notes), mostNotes)]
	p.MoreNotes = len(notes) - len(p.Notes)
	p.Expiries = d.expiryChart()
	p.Frame = evidence.NewFrame(template.CSS(pageCSS))
	return templates.Execute(w, p)
}

// tone returns the class with the color for the worst of some clusters.
func tone(clusters ...FleetCluster) string {
	switch worst := (&FleetDocument{Clusters: clusters}).worst(); {
	case worst >= failed:
		return "bad"
	case worst >= pending:
		return "minor"
	}
	return "good"
}

// timeLeft says how far away an expiry is: "in 3 days", or "expired 5 hours ago".
func (d *FleetDocument) timeLeft(expires time.Time) string {
	span, _, _ := strings.Cut(display.Until(expires, d.Time), " (") // The page has the date beside it.
	if expires.After(d.Time) {
		return span
	}
	return "expired " + span
}

// percentOfYearLeft returns the length of a cluster's bar. Certificates of kubeadm are valid for a year.
func (d *FleetDocument) percentOfYearLeft(expires time.Time) int {
	const year = 365 * 24 * time.Hour
	if !expires.After(d.Time) {
		return 0
	}
	percent := int(100 * expires.Sub(d.Time).Hours() / year.Hours())
	return min(max(percent, 1), 100)
}
