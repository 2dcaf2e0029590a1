package engine

import (
	"context"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
)

// A new run is refused if it would drain a node, and could not run the hook that uncordons it. A repair, a resume and a
// rollback must start all the same; see [Compiler.LostCleanups]. They start no hook at before_host, and they name the
// hosts on which an earlier attempt has. A cleanup that only may lack a text is tried, and is named if it does.

// cleanupsAtRisk returns the IDs of the cleanups that cannot run, or may not be able to.
func (p *Plan) cleanupsAtRisk() []string { return slices.Concat(p.lostCleanups, p.unsureCleanups) }

// needsCleanup reports whether the step is a hook at before_host after which a cleanup may have to follow.
func (s *PlannedStep) needsCleanup() bool {
	isHook := s.placed != nil && s.placed.Place == schema.BeforeHost && !s.placed.Opens()
	return isHook && s.guarding == notAGate && !s.isLookup && !s.onlyAsks()
}

// skipForLostCleanup ends a hook whose cleanup could not follow. The other cleanups still see what an earlier attempt
// has done with it.
func (s *stepRun) skipForLostCleanup(ctx context.Context) {
	if s.firstResult() != nil {
		s.skipAsDone(ctx)
		return
	}
	reason := display.Message("the cleanup %s could not follow it", strings.Join(s.plan.cleanupsAtRisk(), ", "))
	var res Result
	if !s.isAtIdlePlace() {
		res.Warnings = []string{display.Message("the hook %s is left out: %s", s.step.ID, reason)}
	}
	s.end(StatusSkipped, Event{Kind: StepSkipped, Message: reason}, res)
}

// missedCleanup is the action that names a lost cleanup, and so the code of its finding.
const missedCleanup = "missed-cleanup"

// HasMissedCleanup reports whether the run has found that an earlier attempt owes a cleanup which no step can do.
func (rep *Report) HasMissedCleanup() bool {
	for _, h := range rep.Hosts {
		if slices.ContainsFunc(h.Findings, func(f Finding) bool { return f.Code == missedCleanup }) {
			return true
		}
	}
	return false
}

// nameLostCleanups adds a last play, which reports a finding on those of some hosts where an operation has started a
// hook that needs a cleanup. operation is the plan of that operation.
func (p *Plan) nameLostCleanups(operation *Plan, past *Past, hosts []string) {
	if len(operation.lostCleanups) == 0 {
		return
	}
	hosts = slices.DeleteFunc(hosts, func(host string) bool { return !past.hasStartedHookOn(host, operation) })
	if len(hosts) == 0 {
		return
	}
	step := ownStep("missed cleanup", missedCleanup, func(*stepRun) Action { return lostCleanupAction(operation.lostCleanups) })
	p.Plays = append(slices.Clip(p.Plays), PlannedPlay{
		Name: "missed cleanups", Group: "all", Batches: [][]string{hosts}, OnFailure: "continue",
		Finally: []PlannedStep{step}, vars: p.Hosts, runsLast: true,
	})
}

// hasStartedHookOn reports whether an attempt has started a hook on a host that needs a cleanup.
func (p *Past) hasStartedHookOn(host string, operation *Plan) bool {
	return slices.ContainsFunc(operation.Plays, func(play PlannedPlay) bool { return p.lastHookAt(&play, host) > 0 })
}

// lastHookAt returns when a play has last started such a hook on a host, or 0.
func (p *Past) lastHookAt(play *PlannedPlay, host string) (at int) {
	for _, step := range stepsOn(host, play.Steps) {
		if step.needsCleanup() {
			at = max(at, p.stepOf(play, step, host).IntentAt)
		}
	}
	return at
}

// owes reports whether a step is a cleanup that has not ended since such a hook was last started on a host.
func (p *Past) owes(play *PlannedPlay, step *PlannedStep, host string) bool {
	if !step.isCleanup {
		return false
	}
	hookAt, logged := p.lastHookAt(play, host), p.stepOf(play, step, host)
	return hookAt > 0 && (logged.status == "" || logged.ResultAt < hookAt)
}

// lostCleanupAction has the IDs of the cleanups that the user has to do by hand on its host.
type lostCleanupAction []string

// Check implements Action.
func (a lostCleanupAction) Check(context.Context, Probe) (Result, error) {
	return Result{Findings: []Finding{{
		What: display.Message("an earlier attempt has run the hooks at before_host, but this cleanup cannot run with its playbook: %s", strings.Join(a, ", ")),
		Cure: display.Message("this run has not done that cleanup; do it by hand, unless you already have"),
	}}}, nil
}
