package engine

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"certbook/engine/language"
	"certbook/schema/advice"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// A root directory only redirects files. A rehearsal on a copy of /etc/kubernetes would therefore restart the real
// control plane. This file refuses such restarts: before the first change, and once more before each Apply.
//
// Unlike forecast_refusals.go, it also refuses a restart that is only possible, and it ends the run on all hosts.

// checkRoots fails each host on which a step of the remaining plays may restart something from a root directory.
// It reports whether there is no such host.
func (x *execution) checkRoots(ctx context.Context, plays []PlannedPlay, names []string) bool {
	if len(x.Roots) == 0 {
		return true
	}
	var isRefused atomic.Bool
	x.forEachHost(names, func(h *hostState) {
		if s := x.firstRestartFromRoot(ctx, plays, h); s != nil {
			s.refuse(ctx, s.refusalOfRoot())
			isRefused.Store(true)
		}
	})
	return !isRefused.Load()
}

// firstRestartFromRoot returns the first step of a host that has to be refused, or nil.
func (x *execution) firstRestartFromRoot(ctx context.Context, plays []PlannedPlay, h *hostState) *stepRun {
	steps := x.remainingStepsWithFinally(plays, h)
	var suspects []*stepRun
	for _, s := range steps {
		if s.bound().touchesProcesses && s.hasForbiddenRoot() && !s.isSwitchedOff() {
			suspects = append(suspects, s)
		}
	}
	if len(suspects) == 0 {
		return nil
	}

	steps[0].isBeforePlay = true // No step is running, so the log has the queries in the name of the host.
	f := steps[0].newForesight(steps)
	defer f.forget()
	for _, s := range steps {
		switch {
		case slices.Contains(suspects, s):
			if f.mayAct(ctx, s) {
				return s
			}
		case s.changesOwnHost() || s.step.spec.Postpones:
			_ = f.check(ctx, s) // A step without a result is in the forecast as undecided.
		}
	}
	return nil
}

// remainingStepsWithFinally is remainingSteps with the steps in finally, each after those of its play.
func (x *execution) remainingStepsWithFinally(plays []PlannedPlay, h *hostState) (steps []*stepRun) {
	for i := range plays {
		play := &plays[i]
		if !play.hasHost(h.name) || slices.Contains(play.ended, h.name) {
			continue
		}
		steps = append(steps, x.remainingSteps(plays[i:i+1], h)...)
		for _, step := range stepsOn(h.name, play.Finally) {
			s := x.newStepRun(play, step, h)
			s.isAhead = true
			steps = append(steps, s)
		}
	}
	return steps
}

// isSwitchedOff reports whether the step is disabled, or its variables make its condition false whatever the run finds.
func (s *stepRun) isSwitchedOff() bool {
	if s.step.Off != "" {
		return true
	}
	if s.step.written.When == nil {
		return false
	}
	part := *s.step.written.When
	for _, text := range language.Conjuncts(part.Value) {
		part.Value = text
		if isAlwaysFalse(&part, s.play.vars[s.h.name]) {
			return true
		}
	}
	return false
}

// mayAct reports whether a later step would change something, or whether only the run can tell that. The latter holds
// after any change, because a process that should reload a new file is restarted if it does not.
func (f *foresight) mayAct(ctx context.Context, s *stepRun) bool {
	nothingChangesBefore := f.forecast.UnknownFrom() == "" && f.forecast.IsUnchanged()
	if err := f.check(ctx, s); err != nil {
		failsInItsTurn := nothingChangesBefore && !errors.Is(err, errUnknown) // The step's own error says more.
		return !failsInItsTurn
	}
	result := f.result(s)
	if result.status == StatusSkipped {
		return f.dependsOnCommand(s)
	}
	return len(result.changes) > 0 || !nothingChangesBefore
}

// dependsOnCommand reports whether the condition of a later step reads the result of a command that is yet to run.
func (f *foresight) dependsOnCommand(s *stepRun) bool {
	when := s.bound().when
	if heldBack, _ := s.heldBack(); heldBack != "" || when == nil {
		return false
	}
	return slices.ContainsFunc(f.later, func(other *stepRun) bool {
		return other.step.isCommand() && slices.Contains(when.Steps, other.step.documentID) && len(f.result(other).changes) > 0
	})
}

// checkRoot is the check before Apply. It catches what nothing has foreseen, such as a restart after a failure.
func (s *stepRun) checkRoot(ctx context.Context, action Action) error {
	root := s.root()
	if root == "" || !s.step.spec.touchesProcesses(action) {
		return nil
	}
	if s.hasForbiddenRoot() {
		return s.refusalOfRoot()
	}
	if id := idOfRoot(root); slices.Contains(s.overruledIDs(), id) {
		Warn(s.collectWarnings(ctx),
			display.Message("%s in %s overrules this refusal: %v", id, overrulingVariable, problemOfRoot(root)))
	}
	return nil
}

// touchesProcesses reports whether an action may restart or reload something with its arguments.
func (s Spec) touchesProcesses(action Action) bool {
	restarter, isRestarter := action.(Restarter)
	if isRestarter && s.OnlyRestarts && len(restarter.MayRestart()) == 0 {
		return false
	}
	return (isRestarter || s.OnlyRestarts) && !descriptionOf(action).SparesProcesses
}

// root returns the root directory of the machine on which the step runs, if [Runner.Roots] has one.
func (s *stepRun) root() string {
	if s.step.On != "" {
		return s.Roots[s.step.On]
	}
	return s.Roots[s.h.name]
}

// hasForbiddenRoot reports whether the step must not restart anything. It may if it only puts back what an earlier
// restart has left, in the rollback after a failure or in the cleanup after a crash.
func (s *stepRun) hasForbiddenRoot() bool {
	isCleanUp := s.step.pos.Source != nil && s.step.pos.Source.Flag
	if s.root() == "" || s.reverting || isCleanUp {
		return false
	}
	return !slices.Contains(s.overruledIDs(), idOfRoot(s.root()))
}

// idOfRoot returns the ID that overrules the refusal for a root directory. Timers keep it, so it must never change.
func idOfRoot(root string) string {
	sum := sha256.Sum256([]byte(root))
	return fmt.Sprintf("root-%x", sum[:8])
}

// idOfRefusal matches an ID in overrulingVariable, which may be a list or a text.
var idOfRefusal = lazy.Regexp(`[\w.:@\\-]+-[0-9a-f]{16}\b`)

// overruledIDs returns the IDs of all refusals that are overruled on the step's machine.
func (s *stepRun) overruledIDs() []string {
	value := stepView{s: s}.Variable(overrulingVariable)
	return idOfRefusal().FindAllString(fmt.Sprint(value), -1)
}

func problemOfRoot(root string) error {
	return display.Errorf("the files are those below %s, but a restart or reload would hit the real services of this machine", root)
}

// refusalOfRoot returns the error of a step that must not restart anything, with the two ways to go on.
func (s *stepRun) refusalOfRoot() error {
	refusal := &rootError{}
	rehearse := display.Message("for a rehearsal, disable the step %s, on which restart=none has no effect", s.step.documentID)
	if settings := s.rehearsalSettings(); settings != nil {
		var flags []string
		for _, setting := range settings {
			flags = append(flags, "--set", setting)
		}
		rehearse = display.Message("for a rehearsal, add %s", advice.Join(flags...))
		refusal.wayOut = advice.Advice{Text: display.Message("rehearse without restarts"), Set: advice.Join(settings...)}
	}

	// The flag replaces the variable, so it repeats the IDs that are already set.
	refusal.ids = append(s.overruledIDs(), idOfRoot(s.root()))
	flag := advice.Join("--set", advice.List(overrulingVariable, refusal.ids...))
	overrule := display.Message("if %s is the real host, overrule this refusal with %s", s.root(), flag)
	refusal.error = display.WithFix(display.WithFix(problemOfRoot(s.root()), rehearse), overrule)
	return refusal
}

// rehearsalSettings returns the assignments that switch off the playbook's restarts, or nil if none would stop this step.
// It leaves out a variable that the playbook does not read, because --set would refuse that.
func (s *stepRun) rehearsalSettings() []string {
	restart := stepView{s: s}.Variable("restart")
	when := s.bound().when
	readsRestart := when != nil && slices.Contains(when.Vars, "restart")
	if restart == nil || restart == "none" || s.isFromOverlay(s.step) && !readsRestart {
		return nil
	}
	if s.plan.Reads("verify_served") {
		return []string{"restart=none", "verify_served=false"}
	}
	return []string{"restart=none"}
}

// rootError is the refusal of a restart from a root directory.
type rootError struct {
	error
	wayOut advice.Advice
	ids    []string
}

// Permanent keeps the step from being retried.
func (*rootError) Permanent() bool { return true }

// NeedsNoDiagnosis keeps the findings on the host out of the advice, because none of them is the cause.
func (*rootError) NeedsNoDiagnosis() {}

// WayOut returns how to repeat the run as a rehearsal, or the zero value.
func (e *rootError) WayOut() advice.Advice { return e.wayOut }

// Overruling returns the variable and the IDs with which another try gets past this refusal.
func (e *rootError) Overruling() (variable string, ids []string) { return overrulingVariable, e.ids }

func (e *rootError) Unwrap() error { return e.error }
