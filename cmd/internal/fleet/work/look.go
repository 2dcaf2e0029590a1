package work

import (
	"context"
	_ "embed"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/cmd/internal/fleet"
	"certbook/engine"
	"certbook/engine/report"
	"certbook/engine/saved"
	"certbook/engine/system"
	"certbook/playbooks/launch"
	"certbook/schema/display"
)

// Look finds out what a run of a playbook would change.
func (c Cluster) Look(ctx context.Context, playbook string) fleet.Report {
	out := c.plan(ctx, playbook)
	if out.Expires.IsZero() && out.Outcome != fleet.Offline && out.Outcome != fleet.Interrupted { // not every playbook looks at certificates
		if r, err := c.read(ctx, "check", ""); err == nil {
			out.Expires = reportOf(r).Expires
		}
	}
	return out
}

func (c Cluster) plan(ctx context.Context, playbook string) fleet.Report {
	if left := c.unfinished(); left != nil && left.open {
		if !c.resumes(left, playbook) {
			return c.manual(left)
		}
		return fleet.Report{Result: fleet.Result{Outcome: fleet.Due, Plan: left.First().ID}, Reason: display.Message("Resume run %s.", left.Last().ID)}
	}
	job, err := c.Load(ctx, playbook)
	if err != nil {
		return failure(err)
	}
	r, err := job.Check(ctx, "", launch.Control{Stop: c.Control.Stop})
	if err != nil {
		return failure(err)
	}
	out := reportOf(r)
	if r.Outcome == launch.Due {
		out.Plan = saved.New(r.Report, c.Version, r.Origin.Documents, c.Queries).With(c.Set, nil).Digest()
		out.Reason, _ = report.Planned(r.Report)
	}
	return out
}

// read plans a playbook other than the one that is rolled out, and so without the flags for that.
func (c Cluster) read(ctx context.Context, playbook, warn string) (*launch.Result, error) {
	c.Overlays, c.Vars, c.Set, c.SignKey, c.Queries = nil, nil, nil, "", false
	job, err := launch.New(c.Options).Load(ctx, playbook)
	if err != nil {
		return nil, err
	}
	return job.Check(ctx, warn, launch.Control{Stop: c.Control.Stop})
}

//go:embed health.yaml
var healthPlaybook []byte

// verify finds out whether the control plane works.
func (c Cluster) verify(ctx context.Context) fleet.Report {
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
	case found.Urgency() == certs.Urgent:
		out.Outcome, out.Reason = fleet.Unhealthy, found.Sentence()
	default:
		out.Outcome = fleet.Healthy
	}
	return out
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
