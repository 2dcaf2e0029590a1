package launch

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"certbook/actions"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/engine/system"
	"certbook/engine/timer"
	"certbook/playbooks/status/overview"
	"certbook/schema"
	"certbook/schema/display"
)

// Compile finds the errors that only show when the documents are put together. It connects to no
// host. Plans and runs do this themselves.
func (j *Job) Compile() (*engine.Plan, error) {
	plan, _, err := j.compile("", mode{dryRun: true})
	return plan, err
}

// compile makes the plan for the run with an ID, or with a new one if that is "". It prints the warnings about
// the documents, and returns them for the summary and the message of a run.
func (j *Job) compile(id string, m mode) (*engine.Plan, []string, error) {
	now := time.Now().UTC()
	run := engine.RunInfo{
		ID:        cmp.Or(id, history.NewID(now)),
		Operation: j.earlier.firstAttempt,
		Started:   cmp.Or(j.earlier.started, now),
		Plan:      m.dryRun,
		Shell:     j.cluster.opt.shellOfSteps(),
	}
	if !history.IsID(run.ID) {
		return nil, nil, fmt.Errorf("%w: %q is not an ID from history.NewID", ErrInvalid, id)
	}
	docs := j.documents(m)
	registry := docs.Actions(j.actionContext(m))
	if j.earlier.rotation != nil {
		j.earlier.rotation.Restrict(registry)
	}
	plan, err := docs.Compile(registry, run)
	var ofMisfits []string
	if err != nil {
		docs, ofMisfits = j.withoutMisfits(docs, m)
		plan, err = docs.Compile(registry, run)
	}
	ofRefusals, err := j.withRefusals(err, docs, plan)
	j.warn(slices.Concat(ofMisfits, ofRefusals)...)
	if err != nil {
		return nil, nil, usageError{err}
	}
	if err := j.checkQuestions(plan, m); err != nil {
		return nil, nil, err
	}
	if j.cluster.opt.Lint || !m.dryRun {
		j.warnOfMisfitsElsewhere()
	}

	warnings := docs.Warnings(plan)
	if !m.unattended { // A timer prints nothing unless something is wrong.
		warnings = slices.Concat(warnings, docs.OverriddenVariables(), docs.UnprefixedVariables(plan))
	}
	if j.cluster.opt.Lint { // Lint gets these from Unused, and knows whether another playbook applies them.
		for _, note := range plan.NotApplied {
			warnings = slices.DeleteFunc(warnings, func(text string) bool { return text == note.Line() })
		}
		for _, note := range docs.BackupNotes(registry) {
			j.cluster.noticeOnce(display.Line(note.Line()))
		}
	}
	j.warn(warnings...)
	resumesOrUndoes := j.earlier.operation != nil || j.earlier.undo != nil
	if plan, err = j.continued(plan); err == nil && resumesOrUndoes {
		j.warnOfLostKubeconfig(plan)
	}
	return plan, slices.Concat(ofMisfits, ofRefusals, warnings), err
}

// actionContext returns what the actions need from the controller.
func (j *Job) actionContext(m mode) actions.Context {
	o := j.options(m)
	ask := o.Prompter.Confirm
	if o.Yes {
		ask = func(context.Context, string) (bool, error) { return true, nil }
	}
	var diagnose func(*engine.Report)
	if !m.dryRun { // A run publishes its findings before it has ended.
		diagnose = overview.DiagnoseFromHosts
	}
	return actions.Context{
		Ask:         ask,
		Yes:         o.Yes,
		Now:         time.Now,
		Exchange:    cmp.Or(o.Exchange, DefaultExchange),
		RunDir:      o.RunDir,
		Lock:        j.locking(),
		HasLog:      j.cluster.hasLog,
		RealRun:     !m.dryRun,
		Unattended:  m.unattended,
		FindsHeld:   j.isUnattended(m),
		Excluded:    len(j.docs.ExcludedMasters()),
		BeyondLimit: m.beyondLimit,
		Restraint:   j.restraintOn,
		SudoUsers:   append(timer.Installers(timer.Dir), system.SudoUser()),

		KeepsIssuers: j.isUnattended(m) || j.earlier.wasUnattended,
		Diagnose:     diagnose,
	}
}

// hasLog reports whether a run is in the run directory. The ID comes from a host, so it is not used as a path.
func (c *Cluster) hasLog(id string) bool {
	return slices.ContainsFunc(c.allRuns(), func(r *history.Run) bool { return r.ID == id })
}

// Unused returns a note for each variable and each change of an overlay that has no effect on a plan of this job.
// The notes show no values, which may be secret.
func (j *Job) Unused(plan *engine.Plan) []*schema.Diagnostic {
	return slices.Concat(j.docs.OmittedSteps(), j.docs.Unused(plan))
}

// warnOfUnused prints what has no effect on a plan. Loading has already named the omitted steps.
func (j *Job) warnOfUnused(plan *engine.Plan) {
	for _, note := range j.docs.Unused(plan) {
		j.warn(note.Line())
	}
}

// warn prints the warnings that were not printed before.
func (j *Job) warn(warnings ...string) {
	for _, text := range warnings {
		j.cluster.noticeOnce("warning: " + display.Line(text))
	}
}
