package work

import (
	"cmp"
	"context"
	_ "embed" // the playbook
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/kube"
	"certbook/cmd/internal/fleet"
	"certbook/engine"
	"certbook/engine/system"
	"certbook/playbooks/launch"
	"certbook/schema/display"
)

//go:embed health.yaml
var healthPlaybook []byte

// verify finds out whether the cluster is healthy after the change of the task's rollout, and after all
// others that are unproven. It stores the answer with them.
func (c Cluster) verify(ctx context.Context, t fleet.Task) fleet.Report {
	changes, err := c.changes()
	if err != nil {
		return failure(err)
	}
	var own *change // if it is whole
	if i := slices.IndexFunc(changes, func(ch change) bool { return ch.Task.Rollout == t.Rollout && ch.whole }); i >= 0 {
		own = &changes[i]
	}
	suspects := slices.DeleteFunc(slices.Clone(changes), func(ch change) bool { return !ch.unproven() })
	if own != nil && !own.unproven() && (len(suspects) == 0 || own.Proof == proofUnknown) {
		suspects = append(suspects, *own)
	}
	if len(suspects) == 0 {
		return undone()
	}
	for _, ch := range suspects {
		if ch.open != nil {
			return c.manual(ch.open)
		}
	}

	dismissed := slices.DeleteFunc(slices.Clone(changes), func(ch change) bool { return !ch.dismissedInPlace() })

	out := c.checkHealth(ctx, suspects, dismissed)
	switch out.Outcome {
	case fleet.Healthy, fleet.Attention:
		found := proofPassed
		if out.Outcome == fleet.Attention {
			found = proofInconclusive
		}
		if own != nil && own.WasUnhealthy {
			own.TakenOut = !own.AlwaysDue && c.plan(ctx, t.Playbook).Outcome == fleet.Due
			own.WasUnhealthy = false
		}
		for _, ch := range suspects {
			if ch.Task.Rollout == t.Rollout || !ch.soakEnds().After(time.Now()) || ch.Proof == proofFailed {
				err = errors.Join(err, ch.prove(found))
			}
		}
		ownWasUndone := slices.ContainsFunc(changes, func(ch change) bool { return ch.Task.Rollout == t.Rollout && ch.madeChange() && !ch.whole })
		if ownWasUndone || own != nil && own.TakenOut {
			out = undone()
		}
	case fleet.Unhealthy:
		if own != nil && !own.WasUnhealthy {
			own.AlwaysDue = c.plan(ctx, t.Playbook).Outcome == fleet.Due
		}
		for _, ch := range slices.Backward(suspects) {
			err = errors.Join(err, ch.prove(proofFailed))
			for _, op := range slices.Backward(ch.inPlace) {
				out.Run = cmp.Or(out.Run, op.Last().ID)
				out.Next = append(out.Next, display.Message("to undo its change: %s", c.command("rollback", op.Last())))
			}
		}
	default: // Nothing was found out.
	}
	if err != nil {
		return failure(err)
	}
	return out
}

// undone returns the report about a cluster that no longer has the change of the task's rollout.
func undone() fleet.Report {
	reason := display.Message("its change is no longer in place, so its health proves nothing about the playbook")
	return fleet.Report{Result: fleet.Result{Outcome: fleet.Undone}, Reason: reason}
}

// checkHealth finds out whether the control plane works, and whether the suspected changes have harmed it.
func (c Cluster) checkHealth(ctx context.Context, suspects, dismissed []change) fleet.Report {
	file := filepath.Join(c.RunDir, "health.yaml")
	if err := system.Replace(file, healthPlaybook, 0o600); err != nil {
		return failure(err)
	}
	r, err := c.read(ctx, file, "")
	if err != nil {
		return failure(err)
	}
	out, found := reportOf(r), overview.New(r.Report, time.Now())
	switch down := notReady(r.Report); {
	case r.Outcome == launch.Offline, r.Outcome == launch.Interrupted:
	case down != "":
		out.Outcome, out.Reason = fleet.Unhealthy, down
	case r.Err != nil:
		out.Outcome = fleet.Unhealthy
	default:
		out.Outcome, out.Reason = judgeHealth(found, suspects, dismissed)
		out.Attention = out.Outcome != fleet.Unhealthy && out.Reason != ""
		out.Fix = nil // The reason may no longer be the problem that Fix is for.
		if problem, fix := mainFinding(found); problem == out.Reason {
			out.Fix = fix
		}
	}
	return out
}

// judgeHealth compares what a check has found with how the cluster was before the suspected changes.
//
// The outcome is Unhealthy if something has become worse. It is Attention if the control plane was damaged
// before and still is: the same change could do that damage to other clusters, and this one would not show it.
func judgeHealth(found overview.Overview, suspects, dismissed []change) (outcome fleet.Outcome, reason string) {
	var fresh, old []damage
	for _, d := range damageIn(found) {
		switch {
		case slices.ContainsFunc(suspects, func(ch change) bool { return !d.isAmong(ch.Damage) }):
			fresh = append(fresh, d)
		case d.vital:
			old = append(old, d)
		}
	}
	if lost := gone(suspects, running(found)); lost != nil {
		return fleet.Unhealthy, strings.Join(lost, "\n")
	}
	if slices.ContainsFunc(found.Hosts, hasNoControlPlane) { // It does not matter since when: nothing works there.
		return fleet.Unhealthy, describeDamage(damageIn(found))
	}
	if fresh != nil {
		return fleet.Unhealthy, describeDamage(fresh)
	}
	if found.Urgency() == certs.Urgent {
		return fleet.Unhealthy, found.Sentence()
	}
	if earlier := cmp.Or(describeDamage(old), strings.Join(gone(dismissed, running(found)), "\n")); earlier != "" {
		first, _, _ := strings.Cut(earlier, "\n") // 'certbook check' shows all of it.
		return fleet.Attention, display.Message("it is no canary, because it was already damaged before this change: %s", first)
	}
	return fleet.Healthy, firstFinding(found)
}

// notReady names the components that a run of the health playbook would wait for.
func notReady(rep *engine.Report) string {
	var lines []string
	for _, host := range rep.Order {
		if i := slices.IndexFunc(rep.Steps[host], func(s *engine.StepReport) bool { return s.ID == "fleet_ready" }); i >= 0 {
			for _, change := range rep.Steps[host][i].Changes {
				lines = append(lines, display.Message("%s: %s is not healthy: %s", host, change.Subject, change.From))
			}
		}
	}
	return strings.Join(lines, "\n")
}

// component is a part of the control plane on a host.
type component struct {
	Host string `json:"host"`
	Name string `json:"name"`
}

// running returns the components that were seen at work.
func running(found overview.Overview) (list []component) {
	for _, h := range found.Hosts {
		for _, use := range h.Uses {
			if c := (component{h.Host, use.Component}); use.State != string(kube.NotProven) && !slices.Contains(list, c) {
				list = append(list, c)
			}
		}
	}
	return list
}

// gone names the components that ran before the changes, and no longer do. Without its manifest, nothing else would miss one.
func gone(changes []change, now []component) (lines []string) {
	var before []component
	for _, ch := range changes {
		before = append(before, ch.Running...)
	}
	for i, c := range before {
		if !slices.Contains(now, c) && !slices.Contains(before[:i], c) {
			lines = append(lines, display.Message("%s: %s ran before the change, and no longer does", c.Host, c.Name))
		}
	}
	return lines
}
