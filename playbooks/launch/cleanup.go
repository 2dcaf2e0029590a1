package launch

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema/display"
)

// A run that has missed its steps at always_after_host may have left a master drained. A new run would then drain
// the next one, so it is refused. Runs that must go on anyway name those steps for the user.

// neverHeldUp are the playbooks for emergencies, and those that do not change the cluster.
var neverHeldUp = []string{"recover", "rollback", checkPlaybook, "prune"}

// missedCleanups returns the steps that earlier runs on the cluster have missed, and that this job will not run.
func (j *Job) missedCleanups() []history.MissedCleanup {
	if j.aside {
		return nil
	}
	runs, _ := j.cluster.runs().Runs() // 'certbook status' names logs that cannot be read
	return slices.DeleteFunc(runs.MissedCleanups(j.isOfCluster), func(m history.MissedCleanup) bool {
		rollsItBack := m.Operation.Owns(j.origin.Undoes) && j.undo.Plan != nil
		return rollsItBack || m.Operation.Owns(j.origin.Resumes)
	})
}

// describeMissed returns a sentence that names the run, the host and the steps.
func describeMissed(m history.MissedCleanup) string {
	return display.Message("run %s has left these steps at always_after_host undone on %s: %s",
		m.Operation.Last().ID, display.Line(m.Host), display.Line(strings.Join(m.Steps, ", ")))
}

// cleanupRefusal returns why the job must not begin, or nil if it may.
func (j *Job) cleanupRefusal(missed []history.MissedCleanup) error {
	isNewRun := j.origin.Resumes == "" && j.origin.Undoes == ""
	mayGoOn := j.cluster.opt.BreakLock || slices.Contains(neverHeldUp, j.BasedOn())
	if len(missed) == 0 || !isNewRun || mayGoOn {
		return nil
	}
	var lines []string
	for _, m := range missed {
		lines = append(lines, describeMissed(m))
	}
	lines = append(lines, display.Message("no new run begins until they are done; nothing was changed"))
	stopped := status.Stopped{Operation: missed[0].Operation}
	if finish := stopped.Finish(j.Scope()); finish.HasCommand() {
		lines = append(lines, "next: "+display.Message("finish that run: %s", finish.Command()))
	}
	if undo := stopped.Undo(j.Scope()); undo.HasCommand() {
		lines = append(lines, "next: "+display.Message("or undo that run: %s", undo.Command()))
	}
	lines = append(lines, "next: "+display.Message("or do those steps by hand, and repeat this command with --break-lock"))
	return refusal{strings.Join(lines, "\n")}
}

// reportMissedCleanups adds a finding to the report of a run for each host with missed steps.
func reportMissedCleanups(rep *engine.Report, missed []history.MissedCleanup) {
	if len(rep.Order) == 0 {
		return
	}
	for _, m := range missed {
		h := rep.Hosts[m.Host]
		if h == nil {
			h = rep.Hosts[rep.Order[0]]
		}
		h.Findings = append(h.Findings, engine.Finding{
			What: describeMissed(m),
			Cure: display.Message("this run has not made up for them; do them by hand, unless you already have"),
		})
	}
}

// withMissedCleanup adds the missed steps of an operation to the error that says why it cannot be resumed.
func withMissedCleanup(err error, past *history.Resumption) error {
	missed := past.Done.MissedCleanup()
	for _, host := range slices.Sorted(maps.Keys(missed)) {
		advised := display.Message("unless you resume it, do these steps at always_after_host by hand on %s: %s",
			display.Line(host), display.Line(strings.Join(missed[host], ", ")))
		err = fmt.Errorf("%w\nnext: %s", err, advised)
	}
	return err
}
