package standalone

import (
	"path/filepath"
	"slices"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/schema/display"
)

// shownFile returns the file with the plans that 'fleet plan' or 'fleet run' has last shown for a rollout. --approve
// covers only these.
func (c *Controller) shownFile(rolloutFile string) string {
	return filepath.Join(c.dir(), "shown", filepath.Base(rolloutFile))
}

// notePlan stores what 'fleet plan' is about to show, if a wave needs an approval.
func (c *Controller) notePlan(playbook string, found []sighting) error {
	plans := fleet.Plans{}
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
		approved += d.Rollout.ApproveShown(wave, d.shown)
	}
	return approved
}

// approve approves plans that the rollout waits for, if the order or a person does.
func (d *driver) approve(mayAsk bool) bool {
	if d.approveShown() > 0 {
		return true
	}
	if !mayAsk {
		return false
	}
	wave := d.Rollout.Waves[d.Rollout.AwaitsApproval()].Name
	if slices.Contains(d.Approve, wave) {
		d.Progress.Line(display.Message("--approve has no effect on plans that were not shown before, or have changed since"))
	}
	agreed := d.AskApproval != nil && d.AskApproval(d.ctx, wave, d.status(view.Run, d.stored))
	return agreed && d.Rollout.Approve(wave) > 0
}
