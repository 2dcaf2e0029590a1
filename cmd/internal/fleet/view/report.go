package view

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/engine/report"
	"certbook/schema/display"
)

// RolloutReport is what one rollout has done to all clusters, for people who were not there.
type RolloutReport struct {
	ID          string                 // of the rollout
	Status      *FleetDocument         // what is known about the clusters now
	Operations  map[string][]Operation // by cluster, oldest first
	LogProblems map[string]string      // by cluster: why its logs cannot be trusted
}

// Operation is a run on one cluster together with the runs that have resumed it, as their logs tell it.
type Operation struct {
	Run      string // ID of the last attempt
	Playbook string
	By       string // the user and the machine
	Started  time.Time
	Ended    time.Time // zero if it has not ended
	Result   string    // [Succeeded], or a few words about what has happened instead
	Changes  []string
	Failure  string
	LogHead  string // the last hash of the log

	Renewed              int       // how many certificates were replaced
	OldExpiry, NewExpiry time.Time // when the first of them would have expired, and when the first new one does
}

// Succeeded is the result of an operation that has done its work, and was not undone.
const Succeeded = "succeeded"

// LeftUnhealthy is the result of an operation that has done its work, but after which the cluster was not healthy.
const LeftUnhealthy = "left it unhealthy"

// noRun is the result for a cluster on which the rollout has started nothing.
const noRun = "no run"

// Write writes the report as html, markdown or csv.
func (r *RolloutReport) Write(w io.Writer, format string) error {
	switch format {
	case "markdown":
		return r.markdown(w)
	case "csv":
		return r.csv(w)
	}
	return r.html(w)
}

// Untrusted returns the clusters whose logs were changed or cannot be read.
func (r *RolloutReport) Untrusted() []string { return slices.Sorted(maps.Keys(r.LogProblems)) }

// reportRow is one operation on a cluster, or a cluster without any.
type reportRow struct {
	Cluster FleetCluster
	Operation
	LogProblem string
}

// Tone returns the class with the color of the row's result.
func (row reportRow) Tone() string {
	switch {
	case row.LogProblem != "", row.Result == LeftUnhealthy:
		return "bad"
	case row.Result == Succeeded:
		return "good"
	case row.Result == noRun:
		return "none"
	case row.Failure != "":
		return "bad"
	}
	return "minor"
}

// rows returns the rows in the order of the waves.
func (r *RolloutReport) rows() (rows []reportRow) {
	for _, c := range r.Status.inOrder() {
		operations := r.Operations[c.Name]
		if operations == nil {
			operations = []Operation{{Result: noRun}}
			if r.LogProblems[c.Name] != "" { // The run may be in the log that cannot be read.
				operations[0].Result = Unknown
			}
		}
		for _, op := range operations {
			rows = append(rows, reportRow{Cluster: c, Operation: op, LogProblem: r.LogProblems[c.Name]})
		}
	}
	return rows
}

// stored returns what the controller has stored about the rollout. It is nil if another rollout has followed.
func (r *RolloutReport) stored() *FleetRollout {
	if last := r.Status.Rollout; last != nil && last.ID == r.ID {
		return last
	}
	return nil
}

// reportSummary is the beginning of a report.
type reportSummary struct {
	Title    string
	Verdict  string // the state of the rollout
	Tone     string
	Playbook string
	Lead     []string // sentences
	Facts    []fact
}

type fact struct{ Label, Text string }

func (r *RolloutReport) summary() reportSummary {
	s := reportSummary{Verdict: "Report of an earlier rollout", Tone: "none"}
	var first, last time.Time
	var users []string
	var renewed int
	for _, row := range r.rows() {
		if row.Run == "" {
			continue
		}
		s.Playbook = cmp.Or(s.Playbook, row.Playbook)
		users = append(users, row.By)
		if row.Result == Succeeded {
			renewed += row.Renewed
		}
		if first.IsZero() || row.Started.Before(first) {
			first = row.Started
		}
		if row.Ended.After(last) {
			last = row.Ended
		}
	}

	var succeeded, unsuccessful, untouched int
	for _, c := range r.Status.Clusters {
		switch operations := r.Operations[c.Name]; {
		case r.LogProblems[c.Name] != "": // These get a sentence of their own.
		case operations == nil:
			untouched++
		case operations[len(operations)-1].Result == Succeeded:
			succeeded++
		default:
			unsuccessful++
		}
	}
	if stored := r.stored(); stored != nil {
		s.Playbook = cmp.Or(s.Playbook, stored.Playbook)
		s.Lead = r.Status.conclusion(display.English)
		var word string
		word, s.Tone = r.Status.standing()
		s.Verdict = "Rollout " + word
	}
	s.Lead = append(s.Lead, fmt.Sprintf("Of %s, %d succeeded, %d did not, and %d had no run.",
		display.Count(len(r.Status.Clusters), "cluster"), succeeded, unsuccessful, untouched))
	if renewed > 0 {
		s.Lead = append(s.Lead, "The successful runs renewed "+display.Count(renewed, "certificate")+".")
	}
	if untrusted := r.Untrusted(); untrusted != nil {
		s.Lead = append(s.Lead, "The logs of "+display.Names(untrusted, 10)+" were changed or cannot be read.")
	}
	if unsuccessful > 0 || len(r.LogProblems) > 0 {
		s.Tone = "bad"
	}

	s.Title = fmt.Sprintf("%s: rollout of %s", r.Status.Fleet, s.Playbook)
	if s.Playbook == fleet.RollbackPlaybook {
		s.Title = r.Status.Fleet + ": rollback of a rollout"
	}
	s.Facts = []fact{{"Rollout", r.ID}}
	if !first.IsZero() {
		s.Facts = append(s.Facts, fact{"First run began", minute(first)})
	}
	if !last.IsZero() {
		s.Facts = append(s.Facts, fact{"Last run ended", minute(last)})
	}
	if slices.Sort(users); users != nil {
		s.Facts = append(s.Facts, fact{"By", display.Names(slices.Compact(users), 5)})
	}
	s.Facts = append(s.Facts, fact{"Report written", minute(r.Status.Time)})
	return s
}

// minute formats a time for people.
func minute(t time.Time) string { return t.UTC().Format("2 Jan 2006, 15:04 UTC") }

// date formats a day, which may be unknown.
func date(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.DateOnly)
}

// labelList returns the labels of a cluster as KEY=VALUE. It leaves out the site of a fleet that has no sites.
func (c FleetCluster) labelList() (list []string) {
	for _, key := range slices.Sorted(maps.Keys(c.Labels)) {
		if key != "site" || c.Labels[key] != fleet.DefaultSite {
			list = append(list, display.Line(key+"="+c.Labels[key]))
		}
	}
	return list
}

// markdown writes a page for a ticket.
func (r *RolloutReport) markdown(w io.Writer) error {
	var out strings.Builder
	s := r.summary()
	fmt.Fprintf(&out, "# %s\n\n**%s.** Now %s.\n\n", display.Markdown(s.Title), s.Verdict, r.Status.counts(display.English))
	fmt.Fprintf(&out, "%s\n\n", display.Markdown(strings.Join(s.Lead, " ")))
	for _, f := range s.Facts {
		fmt.Fprintf(&out, "- %s: %s\n", f.Label, display.Markdown(f.Text))
	}

	out.WriteString("\n## Clusters\n\n| Cluster | Labels | Wave | Result | Run | Renewed | State now | Expires |\n|---|---|---|---|---|---|---|---|\n")
	var problems []string
	for _, row := range r.rows() {
		c := row.Cluster
		cells := []string{c.Name, strings.Join(c.labelList(), " "), c.Wave, row.Result, row.Run, row.renewedText(), c.State, date(c.Expires)}
		for _, cell := range cells {
			out.WriteString("| " + strings.ReplaceAll(display.Markdown(cell), "|", `\|`) + " ")
		}
		out.WriteString("|\n")
		for _, problem := range []string{row.LogProblem, row.Failure} {
			if problem != "" {
				problems = append(problems, "- "+display.Markdown(c.Name+": "+problem))
			}
		}
	}

	for _, group := range r.Status.reasons() {
		problems = append(problems, "- "+display.Markdown(display.Names(names(group), 8)+" now: "+group[0].reason(report.Style{})))
		for _, advice := range group[0].advice() {
			problems = append(problems, "  - "+display.Markdown(advice))
		}
	}
	if problems != nil {
		out.WriteString("\n## Needs attention\n\n" + strings.Join(problems, "\n") + "\n")
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// renewedText returns how many certificates the operation has replaced, or "" if none.
func (op Operation) renewedText() string {
	if op.Renewed == 0 {
		return ""
	}
	return display.Count(op.Renewed, "certificate")
}
