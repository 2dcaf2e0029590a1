package standalone

import (
	"context"
	"errors"
	"path/filepath"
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
	case s == nil, s.Phase == fleet.Complete:
		return false
	case s.Rollout.HaltedBy() >= 0, s.Phase == fleet.Approval, s.Phase == fleet.Soaking:
		return true
	}
	return now.Sub(s.Saved) < forgotten && (s.Phase != fleet.Incomplete || !o.Unattended)
}

// begin returns the rollout to work on.
func (c *Controller) begin(o Order) (*stored, error) {
	now := time.Now().UTC()
	file, err := c.rolloutFile(o.Playbook)
	if err != nil {
		return nil, err
	}
	earlier, err := readRollout(file)
	if err != nil && !o.Restart {
		return nil, err
	}
	if strings.ContainsAny(o.Playbook, "/.") {
		if o.Playbook, err = filepath.Abs(o.Playbook); err != nil {
			return nil, err
		}
	}
	s := &stored{Rollout: c.Fleet.Rollout(history.NewID(now), o.Playbook, now), Clusters: sightings{}, Command: o.Command, file: file}
	s.Rollout.Looks = c.Forks
	known := c.known()
	for i, cluster := range c.Fleet.Clusters {
		last := known.of(cluster)
		s.Rollout.Members[i].Expires = last.Expires // in case it is offline
		s.Clusters[cluster.Name] = sighting{Report: fleet.Report{Result: fleet.Result{Expires: last.Expires}, Due: last.Due}, Inventory: cluster.Inventory}
	}
	if o.Restart || !o.continues(earlier, now) {
		return s, nil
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
	lock, err := c.lock()
	if err != nil {
		return nil, 0, err
	}
	defer lock.Close()
	d := &driver{Controller: c, Order: o, clusters: map[string]fleet.Cluster{}, answers: make(chan answer, len(c.Fleet.Clusters))}
	last, _ := c.lastRollout() // begin reports what matters
	if d.stored, err = c.begin(o); err != nil {
		return nil, 0, err
	}
	for _, cluster := range c.Fleet.Clusters {
		d.clusters[cluster.Name] = cluster
	}
	// The plans that were shown last time are approved, not those of a new look.
	d.Approve = slices.DeleteFunc(slices.Clone(o.Approve), func(wave string) bool { return d.Rollout.Approve(wave) > 0 })
	if last != nil && last.Phase == fleet.Approval && last.file != d.file && len(d.Approve) > 0 {
		d.Approve = nil
		o.Progress.Line(display.Message("--approve has no effect: the plans that wait for it were made with another playbook, or other overlays or variables"))
	}
	if err := d.drive(ctx); err != nil {
		return nil, d.changed, err
	}
	doc = c.status(view.Run, d.stored)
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
	clusters map[string]fleet.Cluster
	answers  chan answer
	unsaved  bool // something has happened that must not be forgotten
	changed  int
}

type answer struct {
	task   fleet.Task
	report fleet.Report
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
		if next.Phase == fleet.Approval && d.approve(ctx, next.Wake.IsZero()) {
			continue
		}
		if next.Ended() || next.Phase == fleet.Approval && next.Wake.IsZero() {
			return nil
		}
		select {
		case a := <-d.answers:
			d.record(a)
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
		if seen.Run = before.Run; seen.Outcome == fleet.Healthy && before.Outcome == fleet.Changed && before.Attention {
			seen.Attention, seen.Reason = true, before.Reason
		}
	}
	if a.report.Outcome == fleet.Changed {
		d.changed++
	}
	d.Clusters[name], d.unsaved = seen, d.unsaved || a.task.Step != fleet.Look
}

// approve approves the plans that the rollout waits for, if the order or a person does. Each is used once.
func (d *driver) approve(ctx context.Context, mayAsk bool) bool {
	wave := d.Rollout.Waves[d.Rollout.AwaitsApproval()].Name
	if !slices.Contains(d.Approve, wave) && (!mayAsk || d.Ask == nil || !d.Ask(ctx, wave, d.status(view.Run, d.stored))) {
		return false
	}
	d.Approve = slices.DeleteFunc(d.Approve, func(name string) bool { return name == wave })
	return d.Rollout.Approve(wave) > 0
}
