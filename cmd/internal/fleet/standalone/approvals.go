package standalone

import (
	"context"
	"path/filepath"
	"slices"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/schema/display"
)

// shownPlans has the digests of the plans that 'fleet plan' or 'fleet run' has last shown, by cluster.
// --approve covers only these.
type shownPlans map[string]string

// shownFile returns the file with the shown plans that belongs to the file of a rollout.
func (c *Controller) shownFile(rolloutFile string) string {
	return filepath.Join(c.dir(), "shown", filepath.Base(rolloutFile))
}

// waitingPlans returns the plans of a rollout that nobody has approved.
func waitingPlans(r *fleet.Rollout) shownPlans {
	plans := shownPlans{}
	for _, m := range r.Members {
		if r.Unapproved(m) {
			plans[m.Name] = m.Plan
		}
	}
	return plans
}

// notePlan stores what 'fleet plan' is about to show, if a wave needs an approval.
func (c *Controller) notePlan(playbook string, found []sighting) error {
	plans := shownPlans{}
	for i, cluster := range c.Fleet.Clusters {
		if c.Fleet.Waves[cluster.Wave].Approval && found[i].Outcome == fleet.Due {
			plans[cluster.Name] = found[i].Plan
		}
	}
	if len(plans) == 0 {
		return nil
	}
	if err := c.claim(false); err != nil {
		return err
	}
	file, err := c.rolloutFile(playbook)
	if err != nil {
		return err
	}
	return write(c.shownFile(file), plans)
}

// approveShown approves the plans that were shown before this command began, in the waves of --approve.
func (d *driver) approveShown() (approved int) {
	for _, wave := range d.Approve {
		approved += d.Rollout.ApproveOnly(wave, func(m fleet.Member) bool {
			plan, shown := d.shown[m.Name]
			if !shown || plan != m.Plan {
				return false
			}
			delete(d.shown, m.Name) // An approval is used once.
			return true
		})
	}
	return approved
}

// approve approves plans that the rollout waits for, if the order or a person does.
func (d *driver) approve(ctx context.Context, mayAsk bool) (bool, error) {
	if d.approveShown() > 0 {
		return true, nil
	}
	if !mayAsk {
		return false, nil
	}
	wave := d.Rollout.Waves[d.Rollout.AwaitsApproval()].Name
	if slices.Contains(d.Approve, wave) {
		d.Progress.Line(display.Message("--approve has no effect on plans that were not shown before, or have changed since"))
	}
	if d.Ask == nil || !d.Ask(ctx, wave, d.status(view.Run, d.stored)) {
		return false, nil
	}
	d.Rollout.Approve(wave)
	return true, d.review() // The question may have been open for hours.
}
