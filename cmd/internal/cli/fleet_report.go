package cli

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"certbook/cmd/internal/fleet"
	fleetview "certbook/cmd/internal/fleet/view"
	"certbook/cmd/internal/fleet/work"
	"certbook/engine"
	"certbook/engine/audit"
	"certbook/engine/history"
	"certbook/engine/report"
	"certbook/playbooks/launch"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

func fleetReportCommand(std streams) *cobra.Command {
	j := &fleetJob{std: std}
	var format string
	cmd := &cobra.Command{
		Use:   "report FLEET [ROLLOUT]",
		Short: "Show a whole rollout as a web page, a ticket or a spreadsheet",
		Long: `Writes a report of what a rollout did to each cluster. ROLLOUT is an ID; the
default is the last rollout that has started a run. The command reads and
verifies the logs of the clusters, and connects to no host.

The exit code is 1 if a log was changed or cannot be read; the report says so.`,
		Example: `  certbook fleet report fleet.yaml > rollout.html
  certbook fleet report fleet.yaml -o csv -l env=prod > prod.csv`,
		Args: arguments(1, 2),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := cmp.Or(checkOutput(format, fleetReportFormats), checkPage(std, format)); err != nil {
				return err
			}
			j.output = "text" // This command has formats of its own.
			if err := j.open(args[:1]); err != nil {
				return err
			}
			var id string
			if len(args) > 1 {
				id = args[1]
			}
			r, err := j.rolloutReport(id)
			if err != nil {
				return err
			}
			if err := r.Write(std.out, format); err != nil {
				return err
			}
			if untrusted := r.Untrusted(); untrusted != nil {
				return display.Errorf("the logs of these clusters were changed or cannot be read: %s; the report has the details",
					display.Names(untrusted, 10))
			}
			return nil
		},
	}
	j.given = cmd.Flags()
	j.given.StringSliceVarP(&j.limit, "limit", "l", nil, "use only these `clusters`: NAME or LABEL=VALUE, separated by commas")
	outputFlag(j.given, &format, fleetReportFormats)
	j.runDirFlag(j.given)
	return cmd
}

// rolloutReport collects what a rollout has done from the logs of the clusters. The id "" is the last rollout
// that has started a run, because a timer begins one every night, and most of those find nothing to do.
func (j *fleetJob) rolloutReport(id string) (*fleetview.RolloutReport, error) {
	status, err := j.Status()
	if err != nil {
		return nil, err
	}
	j.adviseFixes(status)
	r := &fleetview.RolloutReport{Status: status, Operations: map[string][]fleetview.Operation{}, LogProblems: map[string]string{}}

	logged := map[string]map[string][]history.Operation{} // by rollout and cluster
	for _, c := range status.Clusters {
		byRollout, err := work.Cluster{Options: launch.Options{RunDir: c.RunDir}}.ByRollout()
		if err != nil {
			r.LogProblems[c.Name] = err.Error()
		}
		for rollout, operations := range byRollout {
			if logged[rollout] == nil {
				logged[rollout] = map[string][]history.Operation{}
			}
			logged[rollout][c.Name] = operations
		}
	}

	known := lastWorkedOnFirst(logged, status.Rollout)
	if len(known) == 0 {
		return nil, usageError{display.Errorf("%s has no rollout of the fleet %s; if it was made elsewhere, use --run-dir", j.RunDir, j.Fleet.Name)}
	}
	if r.ID = cmp.Or(id, known[0]); !slices.Contains(known, r.ID) {
		return nil, usageError{display.Errorf("the fleet %s has no rollout %q; use one of these: %s", j.Fleet.Name, id, display.Names(known, 10))}
	}

	harmed := j.HarmedBy(r.ID)
	if last := status.Rollout; last != nil && last.ID == r.ID {
		for _, cluster := range last.Unproven { // These include the clusters that were damaged before.
			harmed[cluster] = true
		}
	}
	for cluster, operations := range logged[r.ID] {
		for _, op := range operations {
			summary, problem := summarizeOperation(op)
			if problem != nil {
				r.LogProblems[cluster] = problem.Error()
			}
			if harmed[cluster] && summary.Result == fleetview.Succeeded {
				summary.Result = fleetview.LeftUnhealthy
			}
			r.Operations[cluster] = append(r.Operations[cluster], summary)
		}
	}
	return r, nil
}

// lastWorkedOnFirst returns the IDs of the rollouts by their newest runs, because a rollout that has begun first may
// have been continued last. The fleet's own last rollout, which may be nil, comes first unless it has no run.
func lastWorkedOnFirst(logged map[string]map[string][]history.Operation, last *fleetview.FleetRollout) []string {
	newestRun := map[string]time.Time{}
	for id, byCluster := range logged {
		for _, operations := range byCluster {
			if started := operations[len(operations)-1].Last().Started; started.After(newestRun[id]) {
				newestRun[id] = started
			}
		}
	}
	ids := slices.SortedFunc(maps.Keys(logged), func(a, b string) int {
		return cmp.Or(newestRun[b].Compare(newestRun[a]), strings.Compare(b, a))
	})
	switch {
	case last == nil:
		return ids
	case logged[last.ID] == nil:
		return append(ids, last.ID)
	}
	return append([]string{last.ID}, slices.DeleteFunc(ids, func(id string) bool { return id == last.ID })...)
}

// summarizeOperation verifies the logs of an operation, and returns what they say up to the first problem.
func summarizeOperation(op history.Operation) (summary fleetview.Operation, problem error) {
	last := op.Last()
	summary = fleetview.Operation{
		Run:      last.ID,
		Playbook: op.First().Origin.Playbook,
		By:       last.Origin.User + " on " + last.Origin.Machine,
		Started:  op.First().Started,
		Ended:    last.Finished,
		Result:   last.State(),
	}
	switch undo := op.UndoneBy(); {
	case undo != nil:
		summary.Result = "undone by run " + undo.ID
	case last.Finished.IsZero():
	case last.Postponed:
		summary.Result = "postponed"
	case last.Waits:
		summary.Result = string(launch.Waiting)
	case last.Outcome == engine.OutcomeOK:
		summary.Result = fleetview.Succeeded
	default:
		summary.Result = report.Outcome(last.Outcome)
	}

	e, problem := readEvidence(last.Log, nil)
	if errors.As(problem, new(*audit.CutOffError)) { // A crash leaves such a log, and the result says so.
		problem = nil
	}
	if e.Report == nil {
		return summary, problem
	}
	summary.LogHead = e.Log.Head
	for _, deed := range report.Deeds(e.Report) {
		summary.Changes = append(summary.Changes, strings.TrimSpace(deed.Label+" "+deed.Text))
	}
	for _, warning := range report.WarningLines(e.Report) {
		summary.Changes = append(summary.Changes, "warning: "+warning)
	}
	summary.Failure = report.Failures(e.Report)
	if op.First().Origin.Undoes != "" { // A rollback also replaces certificates, but renews none.
		summary.Playbook = fleet.RollbackPlaybook
		return summary, problem
	}
	for _, change := range renewals(e.Report) {
		summary.Renewed++
		summary.OldExpiry = earliest(summary.OldExpiry, change.Before["not_after"])
		summary.NewExpiry = earliest(summary.NewExpiry, change.After["not_after"])
	}
	return summary, problem
}

// renewals returns the changes with which a run has replaced certificates.
func renewals(rep *engine.Report) (list []engine.Change) {
	for _, steps := range rep.Steps {
		for _, step := range steps {
			for _, change := range step.Done {
				if step.Status == engine.StatusChanged && change.After["not_after"] != "" {
					list = append(list, change)
				}
			}
		}
	}
	return list
}

// earliest returns the earlier of two times, either of which may be unknown. The second is in the format of a log.
func earliest(known time.Time, logged string) time.Time {
	other, err := time.Parse(time.RFC3339, logged)
	if err != nil {
		return known
	}
	if known.IsZero() || other.Before(known) {
		return other
	}
	return known
}
