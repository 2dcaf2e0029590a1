package engine

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"

	"certbook/engine/internal/forecast"
	"certbook/engine/language"
	"certbook/schema/display"
)

// In a plan, a step is only checked. Its changes go into the forecast of its host, so that the check of a later step
// is not wrong because nothing has changed yet.

// preview finds out what the step would change.
func (s *stepRun) preview(ctx context.Context, action Action) {
	query := queryOf(action)
	if query != "" && !s.Queries {
		s.withholdQuery(ctx, action, query)
		return
	}
	checking, cancel := s.withTimeout(ctx, action)
	defer cancel()
	probe := &planProbe{Probe: s.recorder(), silent: &s.machine().silent, now: s.Now}
	if s.machine() == s.h {
		probe.pending, probe.memory = s.pendingFiles(), s.h.memory
		if s.h.forecast.IsUnchanged() { // Only then may an action reuse its conclusions.
			checking = context.WithValue(checking, memoryKey{}, s.h.memory)
		}
	}
	s.attempt, s.action = 1, action
	res, err := s.checkRecovering(checking, action, probe)
	switch {
	case err != nil && query != "":
		err = cmp.Or(s.rehearse(checking, action, probe), err) // Its program may not exist.
	case err != nil:
	case res.Postponed != "":
		s.end(StatusOK, Event{Kind: StepOK}, s.withDueWork(ctx, res))
		return
	case len(res.Changes) > 0:
		refused := cmp.Or(s.refusalOfEscape(checking), s.rehearseFiles(checking, action, res.Changes), s.rehearse(checking, action, probe))
		if refused != nil {
			s.fail(ctx, refused, res)
			return
		}
		s.warnOfRestart(checking, action, probe, res.Changes)
		s.dropFalsePromises(checking, res.Changes)
	}
	onlyReads := s.step.spec.effect(action) == Reads
	switch reason, dependsOn := s.whyPending(probe, onlyReads, res, err); {
	case reason != "":
		s.dependsOn = dependsOn
		s.h.forecast.Add(s.asUndecided())
		s.endInPlan(ctx, StatusPending, Event{Kind: StepPending, Message: reason}, res)
	case err != nil:
		s.fail(ctx, err, res)
	case len(res.Changes) == 0:
		s.end(StatusOK, Event{Kind: StepOK}, res)
	default:
		s.h.forecast.Add(s.foreseen(res.Changes))
		s.endInPlan(ctx, StatusPlanned, Event{Kind: StepPlanned, Changes: res.Changes}, res)
	}
}

// dropFalsePromises keeps changes from saying that a service stays up which is down already.
func (s *stepRun) dropFalsePromises(ctx context.Context, changes []Change) {
	isUp := s.step.spec.IsUp
	if isUp == nil {
		return
	}
	for i, c := range changes {
		if c.Cost.Keeps != "" && !isUp(s.remembering(ctx), s.readOnly(s.recorder()), c.Cost.Keeps) {
			changes[i].Cost.Keeps = ""
		}
	}
}

// pendingFiles returns the files of the host that would be written before this step, by path. An action for
// certificates knows that a key is replaced with its certificate. An action for any host has to be told.
func (s *stepRun) pendingFiles() map[string]forecast.File {
	if scope := s.step.spec.Scope; scope == ScopeAnyHost || scope == ScopeAnyHostAsRoot {
		return s.h.forecast.PendingWithCompanions()
	}
	return s.h.forecast.Pending()
}

// whyPending returns why the result of Check may be different once the earlier steps have made their changes.
// It returns "" if the plan can rely on that result. dependsOn is the step that decides it, if that is known.
func (s *stepRun) whyPending(probe *planProbe, onlyReads bool, res Result, err error) (reason, dependsOn string) {
	failed := err != nil
	foundNothing := len(res.Changes) == 0
	readPendingFiles := len(probe.read) > 0
	observesOtherChanges := onlyReads && s.forecast.HasOtherChanges() // A read-only action may look at several hosts.
	switch writer, command := s.forecast.ControllerWriter(res.Controller), s.h.forecast.LastCommand(); {
	case writer != "" && foundNothing:
		return "checked after step " + writer, writer
	case failed && s.AskGates && s.step.isBuiltIn():
		return err.Error(), ""
	case s.isCertain(err):
		return "", ""
	case readPendingFiles && (failed || onlyReads):
		return "checked after step " + probe.steps(), probe.steps()
	case failed && (s.h.forecast.MayMend(s.failure(err)) || observesOtherChanges):
		return display.Message("checked after the changes; now: %v", err), ""
	case !failed && foundNothing && command != "":
		return "checked after step " + command + ", which may change anything; now there is nothing to do", command
	}
	return "", ""
}

// withholdQuery ends a step whose program a plan must not run, because a document names it.
func (s *stepRun) withholdQuery(ctx context.Context, action Action, line string) {
	if err := s.rehearse(ctx, action, s.recorder()); err != nil {
		s.fail(ctx, err, Result{})
		return
	}
	s.h.forecast.Add(s.asUndecided())
	s.end(StatusPending, Event{Kind: StepPending, Message: "not run, because a document names the program: " + line}, Result{})
	s.h.reports[len(s.h.reports)-1].Withheld = line
}

// endPending ends a step that cannot be checked yet, so that it is unknown what it would change.
func (s *stepRun) endPending(ctx context.Context, dependsOn, reason string) {
	s.dependsOn = dependsOn
	s.warnOfPlace(ctx)
	step := s.asUndecided()
	step.HasOtherChanges = s.bound().effect != Reads
	s.h.forecast.Add(step)
	s.endInPlan(ctx, StatusPending, Event{Kind: StepPending, Message: reason}, Result{})
}

// describeByArguments adds to the report of a pending step what the arguments with the tags subject and verb say.
func (s *stepRun) describeByArguments(report *StepReport) {
	action := s.action
	if action == nil && !s.hasPendingArguments() {
		action, _ = s.newAction() // The run reports an error, if the step's condition holds.
	}
	if action == nil {
		report.Subject = s.step.subjectAsWritten()
		return
	}
	description := descriptionOf(action)
	report.Subject, report.Outage = description.Subject, description.Outage
	arguments := reflect.Indirect(reflect.ValueOf(argumentsOf(action)))
	if arguments.Kind() != reflect.Struct {
		return
	}
	for field, value := range arguments.Fields() {
		if field.Tag.Get("subject") == "true" {
			report.Subject = value.String()
			if argv, isCommand := reflect.TypeAssert[[]string](value); isCommand {
				report.Subject = Command{Argv: argv}.Line()
			}
		}
		if verb := field.Tag.Get("verb"); verb != "" && !value.IsZero() {
			report.Verb = verb
		}
	}
}

// subjectAsWritten returns the command of a step, or its argument with the tag subject if that has no expression.
// Otherwise it returns "".
func (s *PlannedStep) subjectAsWritten() string {
	arguments := reflect.Indirect(reflect.ValueOf(argumentsOf(s.spec.New(Workspace{}))))
	if arguments.Kind() != reflect.Struct {
		return commandLineOf(s.args["argv"])
	}
	for field := range arguments.Type().Fields() {
		written := s.args[field.Tag.Get("yaml")]
		isText := field.Type.Kind() == reflect.String && !written.IsNull()
		if field.Tag.Get("subject") == "true" && isText && !strings.Contains(written.String(), "${") {
			return written.String()
		}
	}
	return commandLineOf(s.args["argv"])
}

// hasPendingArguments reports whether an argument of the step needs a result that a plan does not have.
func (s *stepRun) hasPendingArguments() bool {
	isPending := func(e *language.Expression) bool { return s.source().dependsOnPending(e) != "" }
	return slices.ContainsFunc(slices.Collect(maps.Values(s.step.bound(s.h.name).exprs)), isPending)
}

// checkRecovering calls Check, and turns a panic of the action into an error.
func (s *stepRun) checkRecovering(ctx context.Context, action Action, p Probe) (res Result, err error) {
	defer s.recoverFromAction(&err)
	return s.check(ctx, action, p)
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
		result := s.result(s.h.name, id)
		if result.status.isOpen() && !isKnownOfPlace(result, e) && !readsOnlyStableOutputs(e, id, result) {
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
				if s.result(name, id).status.isOpen() {
					return name + "/" + id
				}
			}
		}
	}
	return ""
}

// isKnownOfPlace reports whether a result is that of a place whose hooks are sure to run, and has all that an expression
// reads. After a command, a plan only does not know what else will change there.
func isKnownOfPlace(result *stepResult, e *language.Expression) bool {
	change, _ := result.outputs.(placeChange)
	mayDiffer := []string{"hosts", "certificates", "files", "restarts", "backup", "failed"}
	return change.Active && !slices.ContainsFunc(mayDiffer, func(output string) bool { return e.Members[output] })
}

// readsOnlyStableOutputs reports whether all that an expression reads of a step's result has the tag stable.
// The changes of a run do not affect such an output, so a plan knows it although the step is pending.
func readsOnlyStableOutputs(e *language.Expression, id string, result *stepResult) bool {
	outputs := reflect.ValueOf(result.outputs)
	if outputs.Kind() != reflect.Struct {
		return false
	}
	var stable []string
	for field := range outputs.Type().Fields() {
		if field.Tag.Get("stable") == "true" {
			stable = append(stable, field.Tag.Get("expr"))
		}
	}
	readsStableOutput := false
	for name := range e.Members {
		if !e.Reads(id, name) {
			continue
		}
		if !slices.Contains(stable, name) {
			return false
		}
		readsStableOutput = true
	}
	return readsStableOutput
}
