package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"certbook/engine/language"
)

// In a plan, a step is only checked. It also says which files and what else it would change, so that
// the check of a later step is not wrong because nothing has changed yet.

// preview finds out what the step would change.
func (s *stepRun) preview(ctx context.Context, action Action) {
	if querier, ok := action.(Querier); ok && querier.QueryLine() != "" && !s.Queries {
		s.withholdQuery(querier.QueryLine())
		return
	}
	checking := ctx
	if s.step.Timeout > 0 {
		var cancel context.CancelFunc
		checking, cancel = context.WithTimeout(ctx, s.step.Timeout)
		defer cancel()
	}
	probe := &planProbe{Probe: s.recorder(), unresponsive: &s.machine().unresponsive, now: s.Now}
	if s.machine() == s.h {
		if s.h.memory == nil {
			s.h.memory = &memory{}
		}
		probe.pending = s.h.pending
		probe.memory = s.h.memory
		if len(s.h.pending) == 0 && !s.h.pendingOther {
			checking = context.WithValue(checking, memoryKey{}, s.h.memory)
		}
	}
	s.attempt = 1
	res, err := s.checkRecovering(checking, action, probe)
	writes := s.step.spec.effect(action) != Reads
	if err == nil && res.Postponed != "" {
		s.end(StatusOK, Event{Kind: StepOK}, res)
		return
	}
	switch writer := s.controllerWriter(res); {
	case writer != "" && len(res.Changes) == 0:
		s.end(StatusPending, Event{Kind: StepPending, Message: "checked after step " + writer}, res)
	case (err != nil || !writes) && len(probe.read) > 0:
		s.end(StatusPending, Event{Kind: StepPending, Message: "checked after step " + probe.steps()}, res)
	case err != nil && (s.mayResolve(err) || !writes && s.otherPending()):
		s.end(StatusPending, Event{Kind: StepPending, Message: "checked after the changes; now: " + err.Error()}, res)
	case err != nil:
		s.fail(ctx, err, res)
	case len(res.Changes) == 0 && s.h.pendingAny != "":
		s.end(StatusPending, Event{Kind: StepPending, Message: "checked after step " + s.h.pendingAny + ", which may change anything; now there is nothing to do"}, res)
	case len(res.Changes) == 0:
		s.end(StatusOK, Event{Kind: StepOK}, res)
	default:
		s.recordPlanned(res.Changes)
		s.end(StatusPlanned, Event{Kind: StepPlanned, Changes: res.Changes}, res)
	}
}

// withholdQuery ends a step whose program a plan must not run, because a document names it.
func (s *stepRun) withholdQuery(line string) {
	s.end(StatusPending, Event{Kind: StepPending, Message: "not run, because a document names the program: " + line}, Result{})
	s.h.reports[len(s.h.reports)-1].Withheld = line
}

// endPending ends a step that cannot be checked yet, so that it is unknown what it would change.
func (s *stepRun) endPending(reason string) {
	if s.step.bound(s.h.name).effect != Reads {
		s.recordOther()
	}
	s.end(StatusPending, Event{Kind: StepPending, Message: reason}, Result{})
}

// recordPlanned records what the step would change, for the steps after it.
func (s *stepRun) recordPlanned(changes []Change) {
	if s.h.pending == nil {
		s.h.pending = map[string]string{}
	}
	for _, c := range changes {
		switch {
		case c.Controller != "":
			s.mu.Lock()
			s.controllerFiles[c.Controller] = s.h.name + "/" + s.step.ID
			s.mu.Unlock()
		case c.Path == "":
			s.recordOther()
		default:
			s.h.pending[c.Path] = s.step.ID
		}
	}
}

// controllerWriter returns the step, on any host, that would write the file on the
// controller that Check has looked at, or "".
func (s *stepRun) controllerWriter(res Result) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.controllerFiles[res.Controller]
}

// recordOther records that the step would change something other than files.
func (s *stepRun) recordOther() {
	isCommand := s.step.isCommand()
	if isCommand && s.step.bound(s.h.name).effect == Waits {
		return // it is harmless
	}
	s.h.pendingOther = true
	if isCommand {
		s.h.pendingAny = s.step.ID
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.anyPendingOther = true
}

// otherPending reports whether an earlier step would change something other than files
// on any host: a read-only action may look at several.
func (s *stepRun) otherPending() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.anyPendingOther
}

// mayResolve reports whether an error of Check may disappear once the earlier changes
// are made. Reads of pending files are known. Any other change, such as a restart, may
// resolve any error, and a command may read any file.
func (s *stepRun) mayResolve(err error) bool {
	var exit *ExitError
	return s.h.pendingOther || len(s.h.pending) > 0 && errors.As(err, &exit)
}

// checkRecovering is Check in a plan.
func (s *stepRun) checkRecovering(ctx context.Context, action Action, p Probe) (res Result, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("internal error in action %s: %v", s.step.Action, p)
		}
	}()
	return action.Check(ctx, readOnly{p})
}

// dependsOnPending returns the step, skipped by a plan, whose result an expression
// needs, or "".
func (s *stepRun) dependsOnPending(e *language.Expression) string {
	if e == nil || !s.plan.Run.Plan {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	ids := e.Steps
	if e.AnyStep {
		ids = slices.Sorted(maps.Keys(s.h.results))
	}
	for _, id := range ids {
		if r := s.result(s.h.name, id); r.status == StatusPlanned || r.status == StatusPending {
			return id
		}
	}
	if e.Remote {
		for _, name := range slices.Sorted(maps.Keys(s.hosts)) {
			ids := e.RemoteSteps
			readsWholeHosts := len(ids) == 0 && len(e.Members) == 0 // Otherwise it may only read fields such as groups.
			if e.AnyRemoteStep || readsWholeHosts {
				ids = slices.Sorted(maps.Keys(s.hosts[name].results))
			}
			for _, id := range ids {
				if r := s.result(name, id); r.status == StatusPlanned || r.status == StatusPending {
					return name + "/" + id
				}
			}
		}
	}
	return ""
}
