package work

import (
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

// verify finds out whether the control plane works.
func (c Cluster) verify(ctx context.Context, t fleet.Task) fleet.Report {
	rec, err := c.record(t.Rollout)
	if err != nil {
		return failure(err)
	}
	file := filepath.Join(c.RunDir, "health.yaml")
	if err := system.Replace(file, healthPlaybook, 0o600); err != nil {
		return failure(err)
	}
	r, err := c.read(ctx, file, "")
	if err != nil {
		return failure(err)
	}
	out, found := reportOf(r), overview.New(r.Report, time.Now())
	switch down, missing := notReady(r.Report), gone(rec.Running, running(found)); {
	case r.Outcome == launch.Offline, r.Outcome == launch.Interrupted:
	case down != "":
		out.Outcome, out.Reason = fleet.Unhealthy, down
	case r.Err != nil:
		out.Outcome = fleet.Unhealthy
	case missing != nil:
		out.Outcome, out.Reason = fleet.Unhealthy, strings.Join(missing, "\n")
	case found.Urgency() == certs.Urgent:
		out.Outcome, out.Reason = fleet.Unhealthy, found.Sentence()
	default:
		out.Outcome, out.Reason = fleet.Healthy, firstFinding(found)
		out.Attention = out.Reason != ""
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

// gone names the components that no longer run. Without its manifest, nothing else would miss one.
func gone(before, now []component) (lines []string) {
	for _, c := range before {
		if !slices.Contains(now, c) {
			lines = append(lines, display.Message("%s: %s ran before the change, and no longer does", c.Host, c.Name))
		}
	}
	return lines
}
