package main

import (
	"cmp"

	"certbook/cmd/internal/fleet"

	"go.temporal.io/sdk/workflow"
)

// Temporal forgets a rollout, but a cluster's run directory does not. In a review, a site reads those directories, and
// reports what earlier rollouts have left on each cluster. A rollout has each site reviewed before it gives that site
// a task, and again after an approval. One that 0.3.0 has begun has no reviews, as its history has no such activity.
//
// This file is the workflow's side of a review. site_review.go has the worker's side.

// reviewRequest is the argument of the activity that reviews a site. Its result is a list of [fleet.Standing].
type reviewRequest struct {
	assignment
	fleet.Question
}

// Ask starts the review of a site. done gets its result, and whether the site has answered.
func (d *driver) Ask(about fleet.Question, done func([]fleet.Standing, bool)) error {
	site := about.Site
	request := reviewRequest{Question: about}
	request.Task = fleet.Task{Rollout: d.ID, Playbook: d.Playbook, Site: site}
	request.Digest = d.Digest
	workflow.Go(d.ctx, func(ctx workflow.Context) {
		var standings []fleet.Standing
		err := workflow.ExecuteActivity(workflow.WithActivityOptions(ctx, d.optionsFor(site)), reviewActivity, request).Get(ctx, &standings)
		delete(d.Sites, site)
		if err != nil {
			d.Sites[site] = cmp.Or(refusalIn(err), cannotStart)
		}
		done(standings, err == nil)
		d.news = true
	})
	return nil
}
