package launch

import (
	"certbook/actions"
	"certbook/engine"
	"certbook/schema"
)

// A timer or a rollout has nobody to ask. So each confirm step must say what such a run does there.

// CheckUnattended returns an error if a plan has a question for which an unattended run is refused.
func (j *Job) CheckUnattended(plan *engine.Plan) error {
	if err := j.openQuestions(plan).Err(); err != nil {
		return usageError{err}
	}
	return nil
}

// WarnOfQuestions prints the errors of [Job.CheckUnattended] as warnings. A person may still run such a playbook.
func (j *Job) WarnOfQuestions(plan *engine.Plan) { j.warn(j.OpenQuestions(plan)...) }

// OpenQuestions returns the errors of [Job.CheckUnattended] as lines.
func (j *Job) OpenQuestions(plan *engine.Plan) []string { return j.openQuestions(plan).Lines() }

// checkQuestions is CheckUnattended if the mode has nobody to ask. A rollout also looks at a cluster in that way.
func (j *Job) checkQuestions(plan *engine.Plan, m mode) error {
	if !m.unattended && j.cluster.opt.Rollout == "" {
		return nil
	}
	return j.CheckUnattended(plan)
}

// openQuestions returns the confirm steps that neither their authors nor --yes have answered for an unattended run.
// A run that brings a cluster back, or finishes another run, passes them.
func (j *Job) openQuestions(plan *engine.Plan) *schema.Diagnostics {
	if j.cluster.opt.RolloutHasYes || j.docs.MustStart() {
		return &schema.Diagnostics{}
	}
	return actions.OpenQuestions(plan)
}
