package main

import (
	"cmp"
	"context"
	"slices"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/standalone"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"
)

// Temporal forgets a rollout, but a cluster's run directory does not. So a rollout asks each site for the
// standings of its clusters before it gives that site a task, and again after an approval. A rollout that
// 0.3.0 has begun asks nobody, as its history has no such activity.

// question is the argument of the activity that reviews a site. Its result is a list of [fleet.Standing].
type question struct {
	assignment
	fleet.Question
}

func (d *driver) Ask(about fleet.Question, done func([]fleet.Standing, bool)) error {
	site := about.Site
	q := question{Question: about}
	q.Task = fleet.Task{Rollout: d.ID, Playbook: d.Playbook, Site: site}
	q.Digest = d.Digest
	workflow.Go(d.ctx, func(ctx workflow.Context) {
		var standings []fleet.Standing
		err := workflow.ExecuteActivity(workflow.WithActivityOptions(ctx, d.optionsFor(site)), reviewActivity, q).Get(ctx, &standings)
		delete(d.Sites, site)
		if err != nil {
			d.Sites[site] = cmp.Or(refusalIn(err), cannotStart)
		}
		done(standings, err == nil)
		d.news = true
	})
	return nil
}

// locate finds the directories of this site's clusters, and of those that the document no longer lists.
func (s *site) locate(d *document, playbook string) error {
	d.controller = &standalone.Controller{Runner: fleet.Runner{Fleet: d.Fleet, RunDir: s.runDir}, Site: s.name}
	d.controller.Locate()
	if err := d.controller.Claim(); err != nil {
		return err
	}
	d.concerned = d.controller.Concerned(playbook)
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
	return d.controller.Answer(q.Question, d.concerned, q.Rollout, q.Playbook)
}
