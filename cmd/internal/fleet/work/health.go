package work

import (
	"cmp"
	"context"
	_ "embed" // the playbook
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

const (
	settleTime  = time.Minute     // For so long after a run, a component may still be starting.
	settlePause = 3 * time.Second // The health check is repeated after this time.
)

// checkHealth finds out whether the control plane works, and whether the suspects have harmed it. There may be none.
func (c Cluster) checkHealth(ctx context.Context, t fleet.Task, suspects, all []*change) fleet.Report {
	file := filepath.Join(c.RunDir, "health.yaml")
	if err := system.Replace(file, healthPlaybook, 0o600); err != nil {
		return failure(err)
	}
	c.SiteOverlays = nil // They may name steps of the playbook that is rolled out, which this one does not have.
	dismissed := slices.DeleteFunc(slices.Clone(all), func(ch *change) bool { return !ch.dismissedInPlace() })
	hasJustEnded := func(ch *change) bool { return ch.Proof == proofPending && time.Since(ch.ended) < settleTime }
	for {
		r, err := c.read(ctx, file, "")
		if err != nil {
			return failure(err)
		}
		found := overview.New(r.Report, time.Now())
		out := healthReport(r, found, suspects, dismissed)
		if t.LastWave && found.NoMaster() && newDamage(found, suspects) == nil {
			return fleet.Report{Result: fleet.Result{Outcome: fleet.NoKubernetes}}
		}

		filesAreSound := damageIn(found) == nil && found.Urgency() != certs.Urgent
		mayBeStarting := out.Outcome == fleet.Unhealthy && filesAreSound && slices.ContainsFunc(suspects, hasJustEnded)
		if mayBeStarting {
			time.Sleep(settlePause)
			continue
		}

		isDamagedAnew := out.Outcome == fleet.Unhealthy && len(suspects) > 0
		if (out.Outcome == fleet.Healthy || isDamagedAnew) && c.isWaived(all) {
			if err := c.setWaived(false); err != nil {
				return failure(err)
			}
		}
		return out
	}
}

// healthReport returns the report about a plan of the health playbook.
func healthReport(r *launch.Result, found overview.Overview, suspects, dismissed []*change) fleet.Report {
	out := reportOf(r)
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
// The outcome is Unhealthy if something has become worse, or nothing works. It is Attention if the control plane was
// damaged before and still is: an earlier attempt with the same playbook may have done that.
func judgeHealth(found overview.Overview, suspects, dismissed []*change) (outcome fleet.Outcome, reason string) {
	if lost := gone(suspects, running(found)); lost != nil {
		return fleet.Unhealthy, strings.Join(lost, "\n")
	}
	if slices.ContainsFunc(found.Hosts, hasNoControlPlane) {
		return fleet.Unhealthy, describeDamage(damageIn(found))
	}
	if fresh := newDamage(found, suspects); fresh != nil {
		return fleet.Unhealthy, describeDamage(fresh)
	}
	if found.Urgency() == certs.Urgent {
		return fleet.Unhealthy, found.Sentence()
	}
	old := slices.DeleteFunc(damageIn(found), func(d damage) bool { return d.optional })
	if earlier := cmp.Or(describeDamage(old), strings.Join(gone(dismissed, running(found)), "\n")); earlier != "" {
		first, _, _ := strings.Cut(earlier, "\n") // 'certbook check' shows all of it.
		return fleet.Attention, display.Message("it was already damaged before this rollout: %s", first)
	}
	return fleet.Healthy, firstFinding(found)
}

// newDamage returns the damage that the cluster did not have before one of the suspects.
func newDamage(found overview.Overview, suspects []*change) (list []damage) {
	for _, d := range damageIn(found) {
		if slices.ContainsFunc(suspects, func(ch *change) bool { return !d.isAmong(ch.Damage) }) {
			list = append(list, d)
		}
	}
	return list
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
func gone(changes []*change, now []component) (lines []string) {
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
