package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/playbooks/launch"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

func runsCommand(std streams) *cobra.Command {
	var output, runDir string
	cmd := &cobra.Command{
		Use:        "runs",
		SuggestFor: []string{"history", "list", "ls"},
		Short:      "List past runs and how they ended",
		Long: `Lists the runs in the run directory, newest last, and how they ended.

A run that is listed as "cut off" was killed, for example in a crash. Use
'certbook resume' to continue it, or 'certbook rollback' to restore the files
that it replaced.`,
		Args: arguments(0, 0),
		RunE: func(*cobra.Command, []string) error {
			if err := checkOutput(output, tableFormats); err != nil {
				return err
			}
			list, errs := history.Dir(runDir).Runs()
			var err error
			switch {
			case output == "json":
				err = printRunsJSON(std, list)
			case len(list) > 0:
				err = printRuns(std, list)
			case len(errs) == 0:
				fmt.Fprintln(std.out, "No runs yet.")
			}
			if err != nil {
				return err
			}
			for _, err := range errs {
				fmt.Fprintln(std.err, display.Line(err.Error()))
			}
			if len(errs) > 0 {
				return &exitError{code: 1, text: display.Message("cannot read all logs in %s; for details, use 'certbook audit verify'", runDir)}
			}
			return nil
		},
	}
	outputFlag(cmd.Flags(), &output, tableFormats)
	cmd.Flags().StringVar(&runDir, "run-dir", launch.DefaultRunDir(), runDirUsage)
	return cmd
}

// printRuns writes a table. On a narrow terminal it leaves out when a run has started, which is
// also in the name of the run.
func printRuns(std streams, list history.Runs) error {
	width := std.style(std.out, false).Width
	var rows [][]string
	open := openRuns(list)
	namesCluster := false
	for _, p := range list {
		hosts := strings.Join(p.Hosts, ",")
		if width > 0 {
			hosts = display.Names(p.Hosts, 3)
		}
		ended := p.Ended()
		if open[p] {
			ended += ", unfinished"
		}
		cluster := clusterOf(p.Origin)
		namesCluster = namesCluster || cluster.Name != "" || cluster != clusterOf(list[0].Origin)
		rows = append(rows, []string{p.ID, p.Origin.Playbook, clusterName(cluster), p.Started.UTC().Format("2006-01-02 15:04:05"), took(p), hosts, ended})
	}
	columns := []display.Column{
		{Title: "RUN"}, {Title: "PLAYBOOK"}, {Title: "CLUSTER"},
		{Title: "STARTED (UTC)", Spare: 3}, {Title: "TOOK", Spare: 2}, {Title: "HOSTS", Spare: 1}, {Title: "ENDED"},
	}
	if !namesCluster { // All runs are of one cluster, which has no name.
		const column = 2
		columns = slices.Delete(columns, column, column+1)
		for i, row := range rows {
			rows[i] = slices.Delete(row, column, column+1)
		}
	}
	return display.Table(std.out, width, columns, rows)
}

func clusterOf(origin engine.Origin) history.Key {
	return history.KeyOf(cmp.Or(origin.Invocation, &engine.Invocation{}))
}

// clusterName returns the name of a cluster, or else the way to it.
func clusterName(key history.Key) string {
	return display.Line(cmp.Or(key.Name, key.Inventory, key.Root, "localhost"))
}

// printCluster says which cluster the plan of a resume or a rollback is for, because their commands only name a run.
func printCluster(std streams, origin engine.Origin) {
	if cmp.Or(origin.Resumes, origin.Undoes) != "" {
		fmt.Fprintln(std.err, std.style(std.err, false).Say("Cluster: %s", clusterName(clusterOf(origin))))
	}
}

// openRuns returns the last attempts of the operations that are still open.
func openRuns(list history.Runs) map[*history.Run]bool {
	open := map[*history.Run]bool{}
	for _, op := range list.Open() {
		open[op.Last()] = true
	}
	return open
}

func took(p *history.Run) string {
	if p.Finished.IsZero() {
		return "-"
	}
	return p.Finished.Sub(p.Started).Round(time.Second).String()
}

// runLine is the JSON that runs prints for each run.
type runLine struct {
	Run      string            `json:"run" doc:"ID of the run"`
	Playbook string            `json:"playbook" doc:"name of its playbook"`
	Started  time.Time         `json:"started" doc:"when it started"`
	Finished time.Time         `json:"finished,omitzero" doc:"when it ended; missing if it is running or was killed"`
	State    string            `json:"state" enum:"ok|unchanged|reverted|partial|interrupted|running|cut off" doc:"how it ended; cut off if its process ended early"`
	Hosts    []string          `json:"hosts" examples:"[[m1, m2, m3]]" doc:"the hosts of the run"`
	InFlight map[string]string `json:"in_flight,omitempty" examples:"[{m2: restart}]" doc:"the step that was changing a host when the run was killed, by host"`
	Resumes  string            `json:"resumes,omitempty" doc:"ID of the run that it continues"`
	Undoes   string            `json:"undoes,omitempty" doc:"ID of the run that it rolls back"`
	Log      string            `json:"log" doc:"path of its audit log"`

	Cluster string `json:"cluster,omitempty" doc:"the name of its cluster, or else its inventory"`

	Postponed  bool `json:"postponed,omitempty" doc:"it has left work to a later run"`
	Unfinished bool `json:"unfinished,omitempty" doc:"it has left changes halfway, and no later run has resumed, undone or replaced it"`
}

func printRunsJSON(std streams, list history.Runs) error {
	lines, open := []runLine{}, openRuns(list)
	for _, p := range list {
		lines = append(lines, runLine{
			Run: p.ID, Playbook: p.Origin.Playbook, Started: p.Started, Finished: p.Finished, State: p.State(), Hosts: p.Hosts,
			InFlight: p.InFlight, Resumes: p.Origin.Resumes, Undoes: p.Origin.Undoes, Log: p.Log, Postponed: p.Postponed, Unfinished: open[p],
			Cluster: clusterName(clusterOf(p.Origin)),
		})
	}
	return printJSON(std, runsDocument{apiVersion, lines})
}
