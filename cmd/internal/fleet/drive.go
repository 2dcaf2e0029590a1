package fleet

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Program is what 'certbook fleet' and certbook-fleet each do in their own way: they store a rollout, get work to
// its sites, and wait. A Program decides nothing. It calls the functions that it is given one at a time, and never
// while a method of the [Driver] is at work, unless that method is calling the Program.
type Program interface {
	Now() time.Time

	// Cancelled reports whether a person has asked to start nothing new.
	Cancelled() bool

	// Draining reports whether [Driver.Drive] should start nothing, and return when the running tasks have ended.
	Draining() bool

	// Store is called after each decision, before its tasks start.
	Store(Decision) error

	// Start does a task in the background, and then calls done.
	Start(t Task, done func(Result))

	// Ask gets the standings of a site's clusters, and then calls done. If the site has not answered, ok is false.
	Ask(q Question, done func(standings []Standing, ok bool)) error

	// Announce is called when the tasks of a decision have started, also for the last one.
	Announce(Decision)

	// Wait returns when something has happened: done was called, the time [Decision.Wake] has come, or a person has
	// approved or cancelled. If nothing will happen without another command, it sets leave.
	Wait(Decision) (leave bool, err error)
}

// Question is what a rollout asks a site. The site first stores the dismissals.
type Question struct {
	Site     string     `json:"-"`
	Dismiss  []string   `json:"dismiss,omitempty"`
	Unproven []Standing `json:"unproven,omitempty"` // as the rollout knows them; 0.3.0 has not told the sites
}

// Driver does what a rollout decides. Temporal replays the rollouts of earlier releases with it, so the order in
// which it calls its program must stay the same.
type Driver struct {
	Rollout *Rollout
	Program Program
	OneSite bool // the program has all clusters, so it is asked once, for [AllSites], and answers at once

	pending   int             // tasks and questions that have no answer yet
	asking    map[string]bool // the sites that have a question
	askingAll bool            // all sites were asked at once, and the driver has not been idle since
}

// driverState says what a [Driver] does in one turn of its loop.
type driverState int

const (
	readyToDecide driverState = iota // It lets the rollout decide, and starts the tasks.
	readyToAskAll                    // It asks all sites for their standings, which the next decision needs.
	onHold                           // It starts nothing, and waits for something to happen.
	drained                          // It returns, because the program is draining and nothing is pending.
)

// Drive goes on until the rollout has ended, or the program has drained or left it.
func (d *Driver) Drive() error {
	d.asking = map[string]bool{}
	for {
		if d.Program.Cancelled() {
			d.Rollout.Cancel()
		}
		var next Decision // It stays empty in a turn without a decision.
		var err error
		switch d.beginTurn() {
		case drained:
			return nil
		case readyToAskAll:
			err = d.askAll()
			if err == nil && d.idle() { // The answers have come at once, so there is nothing to wait for.
				continue
			}
		case readyToDecide:
			next, err = d.decide()
		case onHold: // It only waits.
		}
		if err != nil || next.Ended() {
			return err
		}
		leave, err := d.Program.Wait(next)
		if leave || err != nil {
			return err
		}
	}
}

// beginTurn returns the state for this turn: the first one that applies. It calls [Program.Draining] exactly once.
func (d *Driver) beginTurn() driverState {
	r := d.Rollout
	idle := d.idle()
	if idle {
		d.askingAll = false // No answer is missing.
	}
	draining := d.Program.Draining() && !r.Cancelled // A cancelled rollout is driven to its end.
	switch {
	case draining && idle:
		return drained
	case d.askingAll: // The answers come first.
		return onHold
	case r.ReviewAll && !idle: // No task may be running when all sites are asked.
		return onHold
	case r.ReviewAll:
		return readyToAskAll
	case draining: // The running tasks have to end.
		return onHold
	case r.budgetInDoubt(): // The results of the silent clusters decide whether the rollout may go on.
		return onHold
	}
	return readyToDecide
}

// idle reports whether every task and question has its answer.
func (d *Driver) idle() bool { return d.pending == 0 }

// decide starts the tasks that are next. A site gets no task before it has said what has happened to its clusters.
func (d *Driver) decide() (Decision, error) {
	next := d.Rollout.Next(d.Program.Now())
	if err := d.Program.Store(next); err != nil {
		return next, err
	}
	for _, t := range next.Start {
		if !slices.Contains(d.Rollout.Unreviewed, t.Site) {
			d.start(t)
		} else if err := d.ask(t.Site); err != nil {
			return next, err
		}
	}
	d.Program.Announce(next)
	return next, nil
}

// start hands a task to the program, and records its result when that comes.
func (d *Driver) start(t Task) {
	d.pending++
	d.Program.Start(t, func(result Result) {
		r := d.Rollout
		r.Record(t, result, d.Program.Now())
		r.Silent = slices.DeleteFunc(r.Silent, func(name string) bool { return name == t.Cluster })
		d.pending--
	})
}

// askAll asks all sites at once. No task may be running.
func (d *Driver) askAll() error {
	r := d.Rollout
	sites := []string{AllSites}
	if !d.OneSite {
		sites = nil
		for _, m := range r.Members {
			sites = append(sites, cmp.Or(m.Site, DefaultSite))
		}
		slices.Sort(sites)
		sites = slices.Compact(sites)
	}
	r.ReviewAll = false
	r.Unreviewed = slices.Clone(sites)
	d.askingAll = !d.OneSite
	for _, site := range sites {
		if err := d.ask(site); err != nil {
			return err
		}
	}
	return nil
}

// ask asks a site, unless it is being asked. The tasks that the rollout has started there are not delivered
// meanwhile: the answer takes them back, and without one they are put off.
func (d *Driver) ask(site string) error {
	if d.asking[site] {
		return nil
	}
	d.asking[site] = true
	d.pending++
	r := d.Rollout
	return d.Program.Ask(r.questionFor(site), func(standings []Standing, ok bool) {
		delete(d.asking, site)
		d.pending--
		if !ok {
			r.SiteIsAbsent(site, d.Program.Now())
			return
		}
		r.Unreviewed = slices.DeleteFunc(r.Unreviewed, func(name string) bool { return name == site })
		r.Review(site, standings)
		for _, t := range r.Running() {
			if site == AllSites || t.Site == site { // Its run has already begun, so the answer has left it running.
				d.start(t)
			}
		}
	})
}

// questionFor returns the question for a site, or for [AllSites].
func (r *Rollout) questionFor(site string) Question {
	q := Question{Site: site}
	if site == AllSites {
		q.Dismiss = slices.Concat(slices.Collect(maps.Values(r.Dismissals))...)
		return q
	}
	there := *r
	there.Members = slices.DeleteFunc(slices.Clone(r.Members), func(m Member) bool { return !m.isAt(site) })
	q.Dismiss, q.Unproven = r.Dismissals[site], there.Unproven()
	return q
}

// budgetInDoubt reports whether the rollout would halt if the silent clusters had failed.
func (r *Rollout) budgetInDoubt() bool {
	if len(r.Silent) == 0 {
		return false
	}
	worst := Rollout{Policy: r.Policy}
	for _, m := range r.Members {
		m.Failed = m.Failed || slices.Contains(r.Silent, m.Name)
		if m.Failed {
			worst.Members = append(worst.Members, m)
		}
	}
	return worst.HaltedBy() >= 0
}
