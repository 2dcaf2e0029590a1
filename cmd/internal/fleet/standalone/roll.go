package standalone

import (
	"context"
	"slices"
	"strings"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/engine/history"
	"certbook/schema/display"
)

// Order says what to roll out, and how.
type Order struct {
	Playbook   string
	Command    string   // that continues the rollout
	Restart    bool     // begin a new rollout, even if the last one has not come to its end
	Unattended bool     // only one that is held up is continued
	Approve    []string // names of waves
	Dismiss    []string // names of clusters that no longer stop rollouts
	Undo       string   // the ID of a rollout to roll back, instead of rolling Playbook out

	// AskApproval asks whether the plans of a wave are approved. It is nil if there is nobody to ask.
	AskApproval func(ctx context.Context, wave string, plans *view.FleetDocument) bool

	// Alarm is called when a soak begins that a due cluster will not survive.
	Alarm func(*view.FleetDocument)

	Cancel   <-chan struct{} // when it is closed, nothing new starts
	Progress *view.Progress
}

// newStored returns a rollout in which nothing has happened yet, with what is known about its clusters.
func (c *Controller) newStored(r *fleet.Rollout, o Order, file string) *stored {
	s := &stored{Rollout: r, Clusters: sightings{}, Command: o.Command, file: file}
	r.Looks = c.Forks
	known := c.known()
	for i, cluster := range c.Fleet.Clusters {
		last := known.of(cluster)
		r.Members[i].Expires = last.Expires // in case it is offline
		s.Clusters[cluster.Name] = sighting{Report: fleet.Report{Result: fleet.Result{Expires: last.Expires}, Due: last.Due}, Inventory: cluster.Inventory}
	}
	return s
}

// StoredName returns a playbook as rollouts store it: a shipped one by its name, and a file by its absolute path.
func StoredName(playbook string) string {
	if strings.ContainsAny(playbook, "/.") {
		return absolute(playbook)
	}
	return playbook
}

// begin returns the rollout to work on. A rollback is always new: the logs of the clusters say what is left to undo.
func (c *Controller) begin(o Order) (*stored, error) {
	now := time.Now().UTC()
	if o.Undo != "" {
		return c.newStored(c.Fleet.Rollback(history.NewID(now), o.Undo, now), o, c.rollbackFile(o.Undo)), nil
	}
	file, err := c.rolloutFile(o.Playbook)
	if err != nil {
		return nil, err
	}
	earlier, err := readRollout(file)
	if err != nil && !o.Restart {
		return nil, err
	}
	s := c.newStored(c.Fleet.Rollout(history.NewID(now), StoredName(o.Playbook), now), o, file)
	c.warn(read(c.shownFile(file), &s.shown))
	after := fleet.Succession{SameOrder: !o.Restart, Unattended: o.Unattended, Dismiss: o.Dismiss}
	if earlier != nil {
		after.Earlier = earlier.Rollout
		for name, seen := range s.Clusters {
			if earlier.Clusters[name].Inventory != seen.Inventory {
				after.Replaced = append(after.Replaced, name)
			}
		}
	}
	if continued := s.Rollout.Follow(after); !continued {
		return s, nil
	}
	if earlier.Rollout.Version == 0 && earlier.Phase == fleet.Approval { // 0.3.0 has shown these, but has not noted that.
		s.shown = earlier.Rollout.WaitingPlans()
	}
	for name := range s.Clusters {
		if !slices.Contains(after.Replaced, name) {
			s.Clusters[name] = earlier.Clusters[name]
		}
	}
	o.Progress.Line(display.Message("continuing rollout %s; to begin a new one instead, use --restart", s.Rollout.ID))
	return s, nil
}

// Roll begins or continues a rollout, and drives it until it ends or needs a person. If ctx ends, it
// leaves the running clusters to themselves. changed counts the clusters that this call has changed.
func (c *Controller) Roll(ctx context.Context, o Order) (doc *view.FleetDocument, changed int, err error) {
	if err := c.Claim(); err != nil {
		return nil, 0, err
	}
	lock, err := c.lock()
	if err != nil {
		return nil, 0, err
	}
	defer lock.Close()
	if err := c.Import(nil); err != nil { // first, as the new rollout may replace the file of one
		return nil, 0, err
	}
	d := &driver{Controller: c, Order: o, ctx: ctx, concerned: c.Concerned(StoredName(o.Playbook)), clusters: map[string]fleet.Cluster{}}
	d.answers, d.lacks = make(chan func(), len(d.concerned)), view.Lacks{}
	for _, cluster := range d.concerned {
		d.clusters[cluster.Name] = cluster
	}
	if d.stored, err = c.begin(o); err != nil {
		return nil, 0, err
	}
	d.approveShown()
	if err := (&fleet.Driver{Rollout: d.Rollout, Program: d, OneSite: true}).Drive(); err != nil {
		return nil, d.changed, err
	}
	doc = c.status(view.Run, d.stored)
	doc.Lacks = d.lacks
	if o.Undo != "" { // Its looks have not asked the clusters how they are.
		return doc, d.changed, nil
	}
	if plans := d.Rollout.WaitingPlans(); len(plans) > 0 || !isGone(c.shownFile(d.file)) {
		c.warn(write(c.shownFile(d.file), plans))
	}
	known := c.known()
	for _, cluster := range c.Fleet.Clusters {
		if seen := d.Clusters[cluster.Name]; seen.At.After(known.of(cluster).At) {
			known[cluster.Name] = seen
		}
	}
	c.warn(write(c.knownFile(), known))
	return doc, d.changed, nil
}
