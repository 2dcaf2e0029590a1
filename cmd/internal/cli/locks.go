package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"certbook/engine"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

func locksCommand(std streams) *cobra.Command {
	var docs documents
	var conn connection
	var output string
	cmd := &cobra.Command{
		Use:   "locks",
		Short: "List the locks on the hosts",
		Long: `Shows the lock on every host of the inventory, or on this machine: who holds it,
since when, and when the owner was last seen.

  free       no run has locked the host
  held       its run is still running, here or on another controller
  abandoned  the process or the connection of its run has ended

In JSON, and if the output is no terminal, the last two are "living" and "left".

An abandoned lock is taken over by 'certbook resume RUN' and 'certbook rollback
RUN' on the controller that has the run's log. Other runs take it over if
nothing was changed on the host, or with --break-lock.`,
		Args: onlyFlags,
		RunE: func(cmd *cobra.Command, _ []string) error { return locks(cmd.Context(), std, docs, conn, output) },
	}
	docs.hostFlags(cmd.Flags())
	conn.flags(cmd.Flags())
	outputFlag(cmd.Flags(), &output, tableFormats)
	return cmd
}

// hostLock is the JSON that locks prints for one host.
type hostLock struct {
	Host     string    `json:"host" doc:"name of the host"`
	State    string    `json:"state" enum:"free|living|left|unknown" doc:"whether a run holds the lock, or has left it behind; unknown if the host cannot be reached"`
	Error    string    `json:"error,omitempty" doc:"why the lock could not be read"`
	Owner    string    `json:"owner,omitempty" doc:"who started the run, and where; missing if the lock file is not Certbook's"`
	Run      string    `json:"run,omitempty" doc:"ID of the run that holds the lock"`
	Playbook string    `json:"playbook,omitempty" doc:"name of its playbook"`
	PID      int       `json:"pid,omitempty" doc:"ID of its process"`
	Since    time.Time `json:"since,omitzero" doc:"when it locked the host"`
	Seen     time.Time `json:"seen,omitzero" doc:"when it was last seen running"`
	Undoes   string    `json:"undoes,omitempty" doc:"ID of the run that it rolls back"`
	Changed  bool      `json:"changed" doc:"whether it has changed anything on the host"`

	lock *engine.Lock
}

func locks(ctx context.Context, std streams, docs documents, conn connection, output string) error {
	if err := checkOutput(output, tableFormats); err != nil {
		return err
	}
	cluster, names, err := docs.hosts(ctx, std, conn)
	if err != nil {
		return err
	}
	ctx, done := untilSignal(ctx)
	defer done()
	list := make([]hostLock, len(names))
	failed := false
	for i, err := range cluster.Each(ctx, names, func(i int, h engine.Machine) error {
		lock, err := h.ReadLock(ctx)
		list[i] = describeLock(lock)
		return err
	}) {
		if err != nil {
			failed = true
			list[i] = hostLock{State: "unknown", Error: display.Line(err.Error())}
		}
		list[i].Host = names[i]
	}
	if output == "json" {
		err = printJSON(std, locksDocument{apiVersion, list})
	} else {
		err = printLocks(std, list)
	}
	if err == nil && failed {
		err = &exitError{code: 1, text: display.Message("could not read the locks of all hosts")}
	}
	return err
}

func describeLock(lock *engine.Lock) hostLock {
	if lock == nil {
		return hostLock{State: "free"}
	}
	out := hostLock{
		State: "left", Owner: lock.Owner, Run: lock.Run, Playbook: lock.Playbook, PID: lock.PID,
		Since: lock.Since, Seen: lock.Seen, Undoes: lock.Undoes, Changed: lock.Changed, lock: lock,
	}
	if lock.Living {
		out.State = "living"
	}
	return out
}

func printLocks(std streams, list []hostLock) error {
	width := std.style(std.out, false).Width
	var plainStates map[string]string
	if width > 0 { // Scripts rely on the released names of the states.
		plainStates = map[string]string{"living": "held", "left": "abandoned"}
	}
	var rows [][]string
	for _, l := range list {
		owner, age, seen, since, changed := l.Owner, "-", "-", "-", "-"
		if l.lock != nil {
			seen = display.Duration(l.lock.Silence()) + " ago"
			if changed = "no"; l.Changed {
				changed = "yes"
			}
			if owner == "" {
				owner, changed = "unknown", "unknown"
			} else {
				age, since = display.Duration(l.lock.Age()), l.Since.UTC().Format("2006-01-02 15:04:05")
			}
		}
		rows = append(rows, []string{l.Host, cmp.Or(plainStates[l.State], l.State), cmp.Or(owner, "-"), cmp.Or(l.Run, "-"), cmp.Or(l.Playbook, "-"), since, age, seen, changed})
	}
	columns := []display.Column{{Title: "HOST"}, {Title: "STATE"}, {Title: "OWNER"}, {Title: "RUN"}, {Title: "PLAYBOOK", Spare: 3}, {Title: "SINCE (UTC)", Spare: 4}, {Title: "AGE", Spare: 1}, {Title: "LAST SEEN", Spare: 2}, {Title: "CHANGED"}}
	if err := display.Table(std.out, width, columns, rows); err != nil {
		return err
	}
	for _, l := range list {
		if l.Error != "" {
			fmt.Fprintf(std.err, "%s: %s\n", display.Line(l.Host), std.style(std.err, false).Text(l.Error))
		}
	}
	return nil
}
