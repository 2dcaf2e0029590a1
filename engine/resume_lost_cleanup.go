package engine

import (
	"context"
	"errors"
	"slices"
	"strings"

	"certbook/internal/command"
	"certbook/schema"
	"certbook/schema/display"
)

// A new run is refused if it would drain a node, and could not run the hook that uncordons it. A repair, a resume and a
// rollback must start all the same; see [Compiler.LostCleanups]. They start no hook at before_host, and they name the
// hosts on which an earlier attempt has.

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
	reason := display.Message("the cleanup %s could not follow it", strings.Join(s.plan.lostCleanups, ", "))
	s.end(StatusSkipped, Event{Kind: StepSkipped, Message: reason}, Result{})
}

// nameLostCleanups adds a last play, which fails on those of some hosts where an operation has started a hook that
// needs a cleanup. operation is the plan of that operation. The user ends that failure with --done.
func (p *Plan) nameLostCleanups(operation *Plan, past *Past, hosts []string) {
	if len(operation.lostCleanups) == 0 {
		return
	}
	play := PlannedPlay{Name: "missed cleanups", Group: "all", OnFailure: "continue", maxFailures: len(hosts), vars: p.Hosts}
	var affected []string
	for _, host := range hosts {
		if !past.hasStartedHookOn(host, operation) {
			continue
		}
		var left []string
		for _, id := range operation.lostCleanups {
			answer := host + "/" + id
			p.past.unusedAnswers = slices.DeleteFunc(p.past.unusedAnswers, func(other string) bool { return other == answer })
			if !slices.Contains(past.Settled, answer) {
				left = append(left, answer)
			}
		}
		if len(left) > 0 {
			affected = append(affected, host)
		}
	}
	if len(affected) == 0 {
		return
	}
	play.Batches = [][]string{affected}
	play.Steps = []PlannedStep{ownStep("missed cleanup", "cleanup", func(s *stepRun) Action {
		return lostCleanupAction{s: s, cleanups: operation.lostCleanups, hosts: affected, settled: past.Settled}
	})}
	p.Plays = append(slices.Clip(p.Plays), play)
}

// hasStartedHookOn reports whether an attempt has started a hook on a host that needs a cleanup.
func (p *Past) hasStartedHookOn(host string, operation *Plan) bool {
	for i := range operation.Plays {
		play := &operation.Plays[i]
		for _, step := range stepsOn(host, play.Steps) {
			if step.needsCleanup() && p.stepOf(play, step, host).IntentAt > 0 {
				return true
			}
		}
	}
	return false
}

// lostCleanupAction says which cleanups the user has to do by hand on its host.
type lostCleanupAction struct {
	s        *stepRun
	cleanups []string
	hosts    []string // All of these hosts need the cleanups.
	settled  []string // The user has already named these steps with --done.
}

// Check implements Action.
func (a lostCleanupAction) Check(context.Context, Probe) (Result, error) {
	s := a.s
	problem := display.Message("an earlier attempt has run the hooks at before_host, but this cleanup cannot run with its playbook: %s",
		strings.Join(a.cleanups, ", "))
	if s.plan.Run.Plan {
		return Result{Warnings: []string{problem}}, nil
	}
	if s.isRepair { // An error would keep the repair from its next step.
		return Result{Findings: []Finding{{What: problem, Cure: display.Message("this run has not done that cleanup; do it by hand, unless you already have")}}}, nil
	}
	done := slices.Clone(a.settled)
	for _, host := range a.hosts {
		for _, id := range a.cleanups {
			done = appendNew(done, host+"/"+id)
		}
	}
	again := s.plan.resumeWith(s.Lock.Flag, "--done", done...)
	if s.undoes != "" {
		again = command.New("rollback", s.undoes).With("--done", done...).Add(command.Split(s.Lock.Flag)...).String()
	}
	s.h.dirty = true
	return Result{}, errors.New(display.Message("%s; do it by hand, then say so: %s", problem, again))
}
