package standalone

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/cmd/internal/fleet/work"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// RolloutToUndo returns the rollout with an ID, or for "" the one with which this fleet has last changed a
// cluster, or with which any fleet has harmed one. That stays the same after it was undone, so that a repeated
// rollback does not go on to the one before it. InPlace says whether anything of it is left on the selected clusters.
//
// command returns the command line that undoes a rollout, for advice.
func (c *Controller) RolloutToUndo(id string, command func(rollout string) string) (work.Rollout, error) {
	selected := map[string]bool{}
	for _, cluster := range c.Fleet.Clusters {
		selected[cluster.Name] = true
	}
	byID := map[string]work.Rollout{}
	for _, cluster := range c.listed {
		rollouts, err := c.cluster(cluster).Rollouts()
		if err != nil {
			return work.Rollout{}, fmt.Errorf("cluster %s: %w", cluster.Name, err)
		}
		for _, r := range rollouts {
			r.LastRun = max(r.LastRun, byID[r.ID].LastRun)
			r.InPlace = r.InPlace && selected[cluster.Name] || byID[r.ID].InPlace
			r.Harmful = r.Harmful || byID[r.ID].Harmful
			byID[r.ID] = r
		}
	}
	newestFirst := slices.SortedFunc(maps.Values(byID), func(a, b work.Rollout) int { return strings.Compare(b.LastRun, a.LastRun) })
	const mostOffers = 5
	var offers []advice.Advice
	for i, r := range newestFirst {
		ours := cmp.Or(r.FleetID, c.Fleet.Storage.ID) == c.Fleet.Storage.ID
		isDefault := ours || r.Harmful
		if r.ID == id || id == "" && isDefault {
			return r, nil
		}
		if i < mostOffers {
			offers = append(offers, advice.Manual(undoAdvice(r, command)))
		}
	}
	var err error
	switch {
	case offers == nil:
		err = display.Errorf("no rollout in %s has changed a cluster of fleet %s; if it was made elsewhere, use --run-dir", c.RunDir, c.Fleet.Name)
	case id == "":
		err = display.Errorf("only other fleets have changed these clusters; name one of their rollouts")
	default:
		err = display.Errorf("no rollout %q has changed a cluster of this fleet", id)
	}
	return work.Rollout{}, advice.WithNext(err, offers...)
}

func undoAdvice(r work.Rollout, command func(rollout string) string) string {
	return display.Message("to undo the rollout of %s: %s", display.Line(filepath.Base(r.Playbook)), command(r.ID))
}

// lastHarm returns the newest rollout that has harmed a cluster and is still in place there, or nil. It leaves out
// the rollout with the ID except.
func lastHarm(cluster work.Cluster, except string) *work.Rollout {
	rollouts, _ := cluster.Rollouts() // The command has already reported the records that it cannot read.
	for _, r := range slices.Backward(rollouts) {
		if r.ID != except && r.InPlace && r.Harmful {
			return &r
		}
	}
	return nil
}

// HaltingRollout returns the newest rollout that has harmed one of the named clusters, and the file of a fleet that
// can undo it. ok is false if there is no such rollout, or no file lists its cluster any more.
func (c *Controller) HaltingRollout(clusters []string) (file, id string, ok bool) {
	var newest work.Rollout
	for _, cluster := range c.Concerned("") {
		if !slices.Contains(clusters, cluster.Name) {
			continue
		}
		r := lastHarm(c.cluster(cluster), "")
		if r == nil || r.LastRun < newest.LastRun {
			continue
		}
		newest, file = *r, c.Fleet.File
		if !c.lists(cluster.Name) {
			file = c.fileOfOtherFleet(r.FleetID)
		}
	}
	return file, newest.ID, file != ""
}

// HarmedBy returns the clusters that were not healthy after a rollout has changed them.
func (c *Controller) HarmedBy(rollout string) map[string]bool {
	harmed := map[string]bool{}
	for _, cluster := range c.Fleet.Clusters {
		rollouts, _ := c.cluster(cluster).Rollouts() // The report names the records that cannot be read.
		harmed[cluster.Name] = slices.ContainsFunc(rollouts, func(r work.Rollout) bool { return r.ID == rollout && r.Harmful })
	}
	return harmed
}

// Harm is a cluster that another rollout has harmed than the one that is rolled back.
type Harm struct{ Cluster, Reason, Advice string }

// OtherHarm returns what the rollback of a rollout leaves harmed on the selected clusters. command is as for
// [Controller.RolloutToUndo].
func (c *Controller) OtherHarm(rollout string, command func(rollout string) string) (list []Harm) {
	for _, cluster := range c.Fleet.Clusters {
		if r := lastHarm(c.cluster(cluster), rollout); r != nil {
			reason := display.Message("it was not healthy after rollout %s, whose change is still in place", r.ID)
			list = append(list, Harm{Cluster: cluster.Name, Reason: reason, Advice: undoAdvice(*r, command)})
		}
	}
	return list
}

// MarkHarm shows harm in the plan or the result of a rollback, on the clusters that have no other problem.
func MarkHarm(doc *view.FleetDocument, harms []Harm) {
	for _, harm := range harms {
		for i := range doc.Clusters {
			row := &doc.Clusters[i]
			if row.Name != harm.Cluster || row.State != view.Untouched && row.State != view.Undone {
				continue
			}
			if row.State == view.Untouched {
				row.State = string(fleet.Attention)
			}
			row.Attention = true
			row.Reason = harm.Reason
			row.Next = []string{harm.Advice}
		}
	}
}

// PlanRollback finds out what the rollback of a rollout would change. It calls done after each cluster.
func (c *Controller) PlanRollback(ctx context.Context, rollout string, done func()) (*view.FleetDocument, error) {
	doc, _, err := c.survey(ctx, view.Plan, done, func(cluster work.Cluster) fleet.Report { return cluster.PlanUndo(ctx, rollout) })
	for i := 0; err == nil && i < len(doc.Clusters); i++ {
		if row := &doc.Clusters[i]; row.State == string(fleet.NotDue) {
			row.State = view.Untouched
		}
	}
	return doc, err
}
