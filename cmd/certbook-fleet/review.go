package main

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/standalone"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"
)

// Temporal forgets a rollout, but a cluster's run directory does not. So a rollout asks each site for the
// standings of its clusters before it gives that site a task, and again after an approval. A rollout that
// 0.3.0 has begun asks nobody, as its history has no such activity.

// reviews is the part of a rollout's state that says which sites it still has to ask.
type reviews struct {
	ReviewAll  bool     `json:"review_all,omitempty"` // all of them, before the next decision
	Unreviewed []string `json:"unreviewed,omitempty"` // these have not answered

	// Dismiss has the clusters of --dismiss by their sites, until the site has stored that.
	Dismiss map[string][]string `json:"dismiss,omitempty"`
}

// question is the argument of the activity that reviews a site. Its result is a list of [fleet.Standing].
type question struct {
	assignment
	Dismiss  []string         `json:"dismiss,omitempty"`
	Unproven []fleet.Standing `json:"unproven,omitempty"` // as the rollout knows them; 0.3.0 has not told the sites
}

// reviewAll asks all sites at once, and waits for them. No task may be running.
func (d *driver) reviewAll(ctx workflow.Context) {
	d.ReviewAll = false
	d.Unreviewed = nil
	for _, m := range d.Members {
		d.Unreviewed = append(d.Unreviewed, cmp.Or(m.Site, fleet.DefaultSite))
	}
	slices.Sort(d.Unreviewed)
	d.Unreviewed = slices.Compact(d.Unreviewed)
	for _, site := range d.Unreviewed {
		d.review(ctx, site)
	}
	_ = workflow.Await(ctx, func() bool { return d.running == 0 }) // Nothing cancels ctx.
}

// review asks a site, unless it is being asked. The tasks that the rollout has started there are not
// delivered meanwhile: the answer takes them back, and without one they are put off.
func (d *driver) review(ctx workflow.Context, site string) {
	if d.reviewing[site] {
		return
	}
	d.reviewing[site] = true
	d.running++
	q := question{Dismiss: d.Dismiss[site], Unproven: d.unprovenAt(site)}
	q.Task = fleet.Task{Rollout: d.ID, Playbook: d.Playbook, Site: site}
	q.Digest = d.Digest
	workflow.Go(ctx, func(ctx workflow.Context) {
		var standings []fleet.Standing
		err := workflow.ExecuteActivity(workflow.WithActivityOptions(ctx, d.optionsFor(site)), reviewActivity, q).Get(ctx, &standings)
		delete(d.reviewing, site)
		d.running--
		d.news = true
		if err != nil {
			d.Sites[site] = cmp.Or(refusalIn(err), cannotStart)
			d.SiteIsAbsent(site, workflow.Now(ctx))
			return
		}
		delete(d.Sites, site)
		delete(d.Dismiss, site)
		d.Unreviewed = slices.DeleteFunc(d.Unreviewed, func(name string) bool { return name == site })
		d.Review(site, standings)
		for _, t := range d.Running() {
			if t.Site == site { // Its run has already begun, so the answer has left it running.
				d.launch(ctx, t)
			}
		}
	})
}

// unprovenAt returns the unproven changes that the rollout knows of at a site.
func (s state) unprovenAt(site string) []fleet.Standing {
	there := *s.Rollout
	there.Members = slices.DeleteFunc(slices.Clone(s.Members), func(m fleet.Member) bool { return cmp.Or(m.Site, fleet.DefaultSite) != site })
	return there.Unproven()
}

// locate finds the directories of this site's clusters, and of those that the document no longer lists.
func (s *site) locate(d *document) error {
	d.controller = &standalone.Controller{Runner: fleet.Runner{Fleet: d.Fleet, RunDir: s.runDir}, Site: s.name}
	d.controller.Locate()
	if err := d.controller.Claim(); err != nil {
		return err
	}
	d.concerned = d.controller.Concerned()
	return nil
}

// clusterFor returns the cluster of a task. One that the document no longer lists can only be verified.
func (d *document) clusterFor(t fleet.Task) (cluster fleet.Cluster, ours bool) {
	if cluster, ours = d.clusters[t.Cluster]; ours || t.Step != fleet.Verify {
		return cluster, ours
	}
	if i := slices.IndexFunc(d.concerned, func(c fleet.Cluster) bool { return c.Name == t.Cluster }); i >= 0 {
		return d.concerned[i], true
	}
	return cluster, false
}

// review is the activity. It connects to no host.
func (s *site) review(ctx context.Context, q question) ([]fleet.Standing, error) {
	refuse := func(why refusal, reason any) ([]fleet.Standing, error) {
		s.log.Error("refused to report what has happened to the clusters", "reason", reason)
		return nil, temporal.NewNonRetryableApplicationError("the worker has refused the task", string(why), nil)
	}
	ctx, end := context.WithCancel(ctx)
	defer end()
	go s.beat(ctx, end)

	s.mu.Lock()
	s.current = nil // A rollout that continues has the same ID, but inventories may have moved.
	s.mu.Unlock()
	doc, err := s.documentFor(q.assignment)
	switch {
	case err != nil:
		return refuse(badDocument, err)
	case doc.digest != q.Digest:
		return refuse(otherDocument, s.file+" is not the document of this rollout")
	}
	q.Playbook = s.playbooks[q.Playbook] // If it is not allowed, the tasks say so.
	standings, err := s.standings(doc, q)
	if err != nil {
		return refuse(cannotStart, err)
	}
	return standings, nil
}

// readStandings answers a question from the run directories.
func readStandings(d *document, q question) ([]fleet.Standing, error) {
	c := d.controller
	if err := errors.Join(c.Import(q.Unproven), c.Dismiss(d.concerned, q.Dismiss)); err != nil {
		return nil, err
	}
	return c.Standings(d.concerned, q.Rollout, q.Playbook)
}
