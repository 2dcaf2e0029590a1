package view

import (
	"encoding/csv"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/engine/report"
	"certbook/schema/display"
)

// CSV writes a row for each cluster, after a header. Each label has a column of its own, after all others.
func (d *FleetDocument) CSV(w io.Writer) error {
	labels := d.labelKeys()
	header := textCells("fleet", "cluster", "wave", "state", "attention", "expires", "days_left", "seen", "run", "reason", "next", "inventory")
	rows := [][]string{append(header, labelHeader(labels)...)}
	for _, c := range d.Clusters {
		rows = append(rows, slices.Concat(
			textCells(d.Fleet, c.Name, c.Wave, c.State, strconv.FormatBool(c.Attention), timestamp(c.Expires)),
			[]string{d.daysLeft(c)},
			textCells(timestamp(c.Seen), c.Run, c.reason(report.Style{}), strings.Join(c.advice(), "; "), c.Inventory),
			labelCells(c, labels),
		))
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// csv writes a row for each operation, and one for each cluster that has none.
func (r *RolloutReport) csv(w io.Writer) error {
	labels := r.Status.labelKeys()
	header := textCells("fleet", "rollout", "cluster", "wave", "result", "playbook", "run", "started", "ended", "by",
		"renewed", "old_expiry", "new_expiry", "changes", "failure", "log_head", "log_problem", "state", "expires", "reason")
	rows := [][]string{append(header, labelHeader(labels)...)}
	for _, row := range r.rows() {
		c := row.Cluster
		rows = append(rows, slices.Concat(
			textCells(r.Status.Fleet, r.ID, c.Name, c.Wave, row.Result, row.Playbook, row.Run),
			textCells(timestamp(row.Started), timestamp(row.Ended), row.By),
			textCells(strconv.Itoa(row.Renewed), timestamp(row.OldExpiry), timestamp(row.NewExpiry)),
			textCells(strings.Join(row.Changes, "; "), row.Failure, row.LogHead, row.LogProblem),
			textCells(c.State, timestamp(c.Expires), c.reason(report.Style{})),
			labelCells(c, labels),
		))
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// textCells returns cells of which none starts a formula in a spreadsheet, whatever a document or a host says.
func textCells(texts ...string) (cells []string) {
	for _, text := range texts {
		cells = append(cells, display.Cell(text))
	}
	return cells
}

// daysLeft returns the whole days until the cluster expires. The number is negative from the moment it has.
func (d *FleetDocument) daysLeft(c FleetCluster) string {
	if c.Expires.IsZero() {
		return ""
	}
	return strconv.Itoa(int(math.Floor(c.Expires.Sub(d.Time).Hours() / 24)))
}

func timestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// labelKeys returns the keys of the labels of all clusters, sorted.
func (d *FleetDocument) labelKeys() []string {
	all := map[string]string{}
	for _, c := range d.Clusters {
		maps.Copy(all, c.Labels)
	}
	return slices.Sorted(maps.Keys(all))
}

func labelHeader(keys []string) (cells []string) {
	for _, key := range keys {
		cells = append(cells, display.Cell("label_"+key))
	}
	return cells
}

func labelCells(c FleetCluster, keys []string) (cells []string) {
	for _, key := range keys {
		cells = append(cells, display.Cell(c.Labels[key]))
	}
	return cells
}
