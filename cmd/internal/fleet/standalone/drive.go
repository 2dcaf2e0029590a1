package standalone

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/engine/history"
	"certbook/playbooks/launch"
	"certbook/schema/display"
)

// Order says what to roll out, and how.
type Order struct {
	Playbook   string
	Command    string   // that continues the rollout
	Restart    bool     // begin a new rollout, even if the last one has not come to its end
	Unattended bool     // only one that is held up is continued
	Approve    []string // names of waves
	Dismiss    []string // names of clusters whose unproven changes no longer stop rollouts
	Undo       string   // the ID of a rollout to roll back, instead of rolling Playbook out

	// Ask asks whether the plans of a wave are approved. It is nil if there is nobody to ask.
	Ask func(ctx context.Context, wave string, plans *view.FleetDocument) bool

	Cancel   <-chan struct{} // when it is closed, nothing new starts
	Progress *view.Progress
}

// forgotten is after what time a rollout that holds nothing back is not continued.
const forgotten = 7 * 24 * time.Hour

// continues reports whether an order goes on with a stored rollout.
func (o Order) continues(s *stored, now time.Time) bool {
	switch {
	case s == nil, s.Phase == fleet.Complete, s.Phase == fleet.Staged:
		return false
	case s.Rollout.HaltedBy() >= 0, s.Phase == fleet.Approval, s.Phase == fleet.Soaking:
		return true
	}
	return now.Sub(s.Saved) < forgotten && (s.Phase != fleet.Incomplete || !o.Unattended)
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
	if o.Restart || !o.continues(earlier, now) {
		return s, nil
	}
	if earlier.Rollout.Version == 0 && earlier.Phase == fleet.Approval { // 0.3.0 has shown these, but has not noted that.
		s.shown = waitingPlans(earlier.Rollout)
	}
	s.Rollout.Adopt(earlier.Rollout, func(name string) bool {
		same := earlier.Clusters[name].Inventory == s.Clusters[name].Inventory
		if same {
			s.Clusters[name] = earlier.Clusters[name]
		}
		return same
	})
	s.Rollout.Continue()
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
	d := &driver{Controller: c, Order: o, concerned: c.Concerned(), clusters: map[string]fleet.Cluster{}}
	d.answers = make(chan answer, len(d.concerned))
	for _, cluster := range d.concerned {
		d.clusters[cluster.Name] = cluster
	}
	if d.stored, err = c.begin(o); err != nil {
		return nil, 0, err
	}
	if err := c.Dismiss(d.concerned, o.Dismiss); err != nil {
		return nil, 0, err
	}
	if err := d.dismissLeftOutCanaries(); err != nil {
		return nil, 0, err
	}
	if err := d.review(); err != nil {
		return nil, 0, err
	}
	d.approveShown()
	if err := d.drive(ctx); err != nil {
		return nil, d.changed, err
	}
	doc = c.status(view.Run, d.stored)
	if o.Undo != "" { // Its looks have not asked the clusters how they are.
		return doc, d.changed, nil
	}
	if plans := waitingPlans(d.Rollout); len(plans) > 0 || !isGone(c.shownFile(d.file)) {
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

// driver is one call of Roll.
type driver struct {
	*Controller
	Order
	*stored
	concerned []fleet.Cluster
	clusters  map[string]fleet.Cluster // these by name
	answers   chan answer
	unsaved   bool // something has happened that must not be forgotten
	changed   int
}

type answer struct {
	task   fleet.Task
	report fleet.Report
}

// review corrects the rollout by the standings of the clusters.
func (d *driver) review() error {
	if d.Undo != "" {
		return nil
	}
	standings, err := d.Standings(d.concerned, d.Rollout.ID, d.Rollout.Playbook)
	if err != nil {
		return err
	}
	d.Rollout.Review(fleet.AllSites, standings)
	d.unsaved = true
	for _, m := range d.Rollout.Members {
		seen := d.Clusters[m.Name]
		seen.Inventory = d.clusters[m.Name].Inventory
		switch {
		case m.Outcome == fleet.Attention && seen.Outcome != fleet.Attention: // Otherwise its verification has given the reason.
			seen.At, seen.Next = time.Now().UTC(), nil
			seen.Reason = display.Message("its change was dismissed, so this rollout goes on without it")
		case m.Outcome == fleet.Undone:
			seen.Reason, seen.Next, seen.Run = "", nil, ""
		case m.Inherited:
			seen.Run = m.Run
			seen.Reason, seen.Next = unprovenReason(m.Run), nil
		}
		d.Clusters[m.Name] = seen
	}
	return nil
}

func (d *driver) drive(ctx context.Context) error {
	ticks := time.NewTicker(250 * time.Millisecond)
	defer ticks.Stop()
	for start := d.Rollout.Running(); ; start = nil {
		select {
		case <-d.Cancel:
			d.Rollout.Cancel()
		default:
		}
		next := d.Rollout.Next(time.Now().UTC())
		if err := d.save(next); err != nil { // before anything starts
			return err
		}
		for _, t := range append(start, next.Start...) {
			d.start(ctx, t)
		}
		if next.Phase == fleet.Approval {
			approved, err := d.approve(ctx, next.Wake.IsZero())
			if err != nil {
				return err
			}
			if approved {
				continue
			}
		}
		if next.Ended() || next.Phase == fleet.Approval && next.Wake.IsZero() {
			return nil
		}
		select {
		case a := <-d.answers:
			d.record(a)
			if a.task.Step == fleet.Verify {
				if err := d.noticeRollbacks(); err != nil {
					return err
				}
			}
		case <-ticks.C:
			d.Progress.Show(d.Rollout, d.Until, d.Runner.Progress)
		case <-ctx.Done():
			return launch.ErrInterrupted
		}
	}
}

// save stores the rollout. What looks have found may wait: they can be repeated.
func (d *driver) save(next fleet.Decision) error {
	if next.Phase != d.Phase {
		d.Progress.Phase(next)
	}
	changes := slices.ContainsFunc(next.Start, func(t fleet.Task) bool { return t.Step == fleet.Run })
	if !d.unsaved && !changes && next.Phase == d.Phase && (len(next.Start) == 0 || time.Since(d.Saved) < 5*time.Second) {
		return nil
	}
	d.Phase, d.Until, d.Saved, d.unsaved = next.Phase, next.Wake, time.Now().UTC(), false
	if err := write(d.file, d.stored); err != nil {
		return display.Errorf("cannot save the rollout, so nothing more was started: %w; fix that, and repeat the command", err)
	}
	return nil
}

func (d *driver) start(ctx context.Context, t fleet.Task) {
	d.Progress.Task(t, nil, map[fleet.Step]string{fleet.Run: "started"}[t.Step])
	go func() {
		report, err := d.Do(ctx, d.clusters[t.Cluster], t)
		if errors.Is(err, context.Canceled) {
			return
		}
		if err != nil {
			report = fleet.Report{Result: fleet.Result{Outcome: fleet.Failed}, Reason: err.Error()}
		}
		d.answers <- answer{t, report}
	}()
}

func (d *driver) record(a answer) {
	now, name := time.Now().UTC(), a.task.Cluster
	d.Rollout.Record(a.task, a.report.Result, now)
	d.Progress.Task(a.task, &a.report.Result, describe(a.task, a.report))
	seen, before := sighting{a.report, d.clusters[name].Inventory, now}, d.Clusters[name]
	seen.remember(before)
	if a.task.Step == fleet.Verify {
		if seen.Run = cmp.Or(seen.Run, before.Run); seen.Outcome == fleet.Healthy && before.Outcome == fleet.Changed && before.Attention {
			seen.Attention, seen.Reason = true, before.Reason
		}
	}
	if a.report.Outcome == fleet.Changed {
		d.changed++
	}
	d.Clusters[name], d.unsaved = seen, d.unsaved || a.task.Step != fleet.Look
}
