// Package work does the tasks of a rollout on one cluster, in this process. See package fleet.
package work

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/actions/kube"
	"certbook/cmd/internal/fleet"
	"certbook/engine/history"
	"certbook/engine/report"
	"certbook/engine/system"
	"certbook/engine/system/durable"
	"certbook/playbooks/launch"
	"certbook/playbooks/status/overview"
	"certbook/schema"
	"certbook/schema/advice"
)

// Cluster is a cluster of a fleet, with its own run directory.
type Cluster struct {
	launch.Options
	Control launch.Control
	Resume  bool // runs that were cut off are resumed

	FleetID           string   // see [fleet.Storage]
	FormerInventories []string // the other paths that its inventory has in the logs of its runs
}

func (c Cluster) runs() history.Dir { return history.Dir(c.RunDir) }

// Load reads the documents. Requests to an external CA get a directory for each cluster, as the hosts
// of several may have the same names.
func (c Cluster) Load(ctx context.Context, playbook string) (*launch.Job, error) {
	return c.loadWithOwnExchange(func(o launch.Options) (*launch.Job, error) { return launch.New(o).Load(ctx, playbook) })
}

// loadWithOwnExchange is Load for the job that a function returns, which may be nil.
func (c Cluster) loadWithOwnExchange(load func(launch.Options) (*launch.Job, error)) (*launch.Job, error) {
	job, err := load(c.Options)
	if job == nil || err != nil {
		return nil, err
	}
	plan, err := job.Compile()
	if err != nil {
		return nil, err
	}
	if !plan.Reads("exchange") { // The inventory may set it for other playbooks, but this one would refuse it in --set.
		return job, nil
	}
	for _, name := range plan.HostNames() {
		if dir, ok := plan.Hosts[name].Vars["exchange"].(string); ok && dir != "" {
			c.Set = append(slices.Clip(c.Set), "exchange="+strconv.Quote(filepath.Join(dir, c.Name)))
			return load(c.Options)
		}
	}
	return job, nil
}

// Do does a task, when no other task or run of this controller works on the cluster.
func (c Cluster) Do(ctx context.Context, t fleet.Task) fleet.Report {
	c.Yes, c.Queries = true, true // as in every unattended run
	if t.Step == fleet.Check {    // A check only reads, so it does not wait for a rollout.
		return c.Check(ctx, "")
	}
	c.Rollout = t.Rollout
	lock, err := c.lock(ctx)
	if err != nil {
		return failure(err)
	}
	defer lock.Close()
	switch {
	case t.Step == fleet.Look && t.Undo != "":
		return c.PlanUndo(ctx, t.Undo)
	case t.Step == fleet.Run && t.Undo != "":
		return c.undo(ctx, t.Undo)
	case t.Step == fleet.Look:
		return c.Look(ctx, t.Playbook)
	case t.Step == fleet.Run:
		return c.adviseRepairIfExpired(ctx, c.run(ctx, t))
	case t.Step == fleet.Verify:
		return c.verify(ctx, t)
	case t.Step == fleet.Recheck:
		return c.recheck(ctx, t)
	default:
		return failure(errors.New("unknown step; certbook and certbook-fleet must have the same version"))
	}
}

// lock waits for other tasks, and for runs that somebody has started by hand in this directory.
func (c Cluster) lock(ctx context.Context) (*os.File, error) {
	if err := durable.MkdirAll(c.RunDir, 0o700); err != nil {
		return nil, err
	}
	if err := history.CheckWriters(c.RunDir); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(c.lockFile(), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	for locked := false; ; {
		if !locked {
			locked, err = system.TryLock(f)
		}
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		if locked && !c.living() {
			return f, nil
		}
		select {
		case <-time.After(200 * time.Millisecond):
			continue
		case <-c.Control.Stop:
		case <-ctx.Done():
		}
		return nil, errors.Join(launch.ErrInterrupted, f.Close())
	}
}

func (c Cluster) lockFile() string { return filepath.Join(c.RunDir, "task.lock") }

// Working reports whether a process does a task on the cluster.
func (c Cluster) Working() bool {
	f, err := os.Open(c.lockFile())
	if err != nil {
		return false
	}
	defer f.Close()
	locked, _ := system.Locked(f)
	return locked
}

func (c Cluster) living() bool {
	last, err := c.runs().Run("")
	return err == nil && last.Running
}

// failure returns the report of a task that could not begin.
func failure(err error) fleet.Report {
	r := fleet.Report{Result: fleet.Result{Outcome: fleet.Failed}}
	if errors.Is(err, launch.ErrInterrupted) {
		r.Outcome = fleet.Interrupted
	}
	problem, steps := advice.SplitNext(err)
	r.Reason, _ = schema.Redact("", problem)
	r.Next = sentences(steps)
	return r
}

// reportOf returns the report of a run or a plan.
func reportOf(r *launch.Result) fleet.Report {
	found := overview.New(r.Report, time.Now())
	out := fleet.Report{Result: fleet.Result{Outcome: fleet.Outcome(r.Outcome), Expires: expires(found), Attention: r.Attention}, Due: nextDue(found)}
	if r.Outcome == launch.Changed || r.Outcome == launch.NotDue {
		out.NextStage = nextStage(r)
	}
	if !r.Report.Run.Plan {
		out.Run = r.Report.Run.ID
	}
	out.Urgent, out.LastDays = r.Urgent, r.LastDays != ""
	isChangedInPart := r.Outcome == launch.Changed && len(r.Report.Holds()) > 0
	isHeld := r.Outcome == launch.Postponed || r.Outcome == launch.Waiting || isChangedInPart
	switch {
	case r.Err != nil:
		failed := failure(r.Err)
		out.Reason, out.Next = failed.Reason, append(failed.Next, r.Next...)
	case isHeld:
		out.Reason = strings.Join(report.HeldBack(r.Report), "; ")
	case r.Attention:
		out.Reason, out.Fix = mainFinding(found)
		out.Reason = cmp.Or(out.Reason, strings.Join(r.Unfinished, "\n"), found.Sentence())
	}
	if isHeld {
		addHolds(&out, r)
	} else if r.Err == nil && slices.ContainsFunc(found.Hosts, holdsOldCertificate) { // No date of the cluster shows that.
		out.Reason = strings.TrimSpace(r.LastDays + "\n" + out.Reason)
	}
	if r.LogErr != nil {
		out.Attention, out.Reason = true, cmp.Or(out.Reason, r.LogErr.Error())
	}
	return out
}

func holdsOldCertificate(h overview.HostCheck) bool { return h.Expiry != nil && len(h.Expiry.Held) > 0 }

// addHolds adds to the report of a cluster that it is held back, until when, and whether that is urgent.
func addHolds(out *fleet.Report, r *launch.Result) {
	if out.Outcome != fleet.Postponed {
		out.Outcome, out.Held = fleet.Waiting, true
	}
	for _, hold := range r.Report.Holds() {
		if hold.Until.After(out.Opens) {
			out.Opens = hold.Until
		}
	}
	problems := report.Problems(r.Report)
	if i := slices.IndexFunc(problems, func(problem report.Note) bool { return problem.Urgent }); i >= 0 {
		out.Reason += "\n" + problems[i].What
		out.Next = append(out.Next, problems[i].Cure)
	} else if r.LastDays != "" {
		out.Reason += "\n" + r.LastDays
	}
}

// nextDue returns when the first certificate is due.
func nextDue(found overview.Overview) (first time.Time) {
	for _, h := range found.Hosts {
		if h.Expiry == nil {
			continue
		}
		if due, err := time.Parse(time.RFC3339, h.Expiry.NextDue); err == nil && (first.IsZero() || due.Before(first)) {
			first = due
		}
	}
	return first
}

// expires returns when the first certificate expires, apart from those that kubelets renew in time.
func expires(found overview.Overview) (first time.Time) {
	for _, h := range found.Hosts {
		if h.Expiry == nil {
			continue
		}
		for _, cert := range h.Expiry.Certificates {
			kubeletRenewsIt := cert.State == string(kube.OK) && cert.RenewedBy == kube.ByKubelet
			if kubeletRenewsIt || cert.MayRotate() || cert.State == string(kube.Unused) {
				continue
			}
			end, err := time.Parse(time.RFC3339, cert.NotAfter)
			if err != nil {
				continue
			}
			if first.IsZero() || end.Before(first) {
				first = end
			}
		}
	}
	return first
}
