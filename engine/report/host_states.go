package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// writeHostStates writes how a run that has not succeeded has left each host. Hosts in the same state share a line.
func writeHostStates(w io.Writer, rep *engine.Report, s Style) {
	hosts := map[string][]string{}
	var order []string
	for _, host := range rep.Order {
		text := hostState(rep, host, s)
		if hosts[text] == nil {
			order = append(order, text)
		}
		hosts[text] = append(hosts[text], host)
	}
	for _, text := range order {
		fmt.Fprintln(w, display.Wrap(s.Names(hosts[text], mostNames)+": "+text, s.Width, 2))
	}
}

func hostState(rep *engine.Report, host string, s Style) string {
	h, steps := rep.Hosts[host], rep.Steps[host]
	isAtGate := rep.IsWaiting() && h.Err != nil
	isCutShort := h.Outcome == engine.OutcomeInterrupted || h.Outcome == engine.OutcomeStopped || isAtGate
	switch {
	case isAtGate && h.Outcome == engine.OutcomeReverted:
		return s.paint(yellow, s.Say("rolled back"))
	case h.Unreachable && h.Outcome == engine.OutcomeUnchanged:
		return s.paint(red, s.Say("cannot be reached"))
	case isCutShort && !slices.ContainsFunc(steps, mayHaveChangedHost):
		return s.outcome(engine.OutcomeNotReached)
	case isCutShort:
		return s.paint(yellow, progress(steps, s))
	case h.Outcome == engine.OutcomePartial:
		return s.paint(red, strings.Join(append([]string{progress(steps, s)}, whatIsLeft(h, steps, s)...), s.Say("; ")))
	}
	return s.outcome(h.Outcome)
}

// whereItFailed is the headline for a run that has failed and has left changes, be it only those of hosts that are done.
func whereItFailed(rep *engine.Report) string {
	failed := slices.DeleteFunc(slices.Clone(rep.Order), func(host string) bool { return rep.Hosts[host].Err == nil })
	switch {
	case len(failed) == 0: // The fault is not on a host, as when the log cannot be written.
		return Outcome(rep.Outcome)
	case len(failed) == 1 && rep.Hosts[failed[0]].Outcome == engine.OutcomeReverted:
		return display.Message("failed on %s, which was rolled back", display.Line(failed[0]))
	}
	return display.Message("failed on %s", display.Line(display.Names(failed, mostNames)))
}

// whatIsLeft says why a host that has failed is not as it was before. It only asks for manual attention if a person
// has something to undo. Nobody knows whether a command that has failed has changed anything.
func whatIsLeft(h *engine.HostReport, steps []*engine.StepReport, s Style) []string {
	name := func(id string) string {
		if slices.ContainsFunc(steps, func(step *engine.StepReport) bool { return step.ID == id && step.FromOverlay }) {
			return s.Say("hook %s", display.Line(id))
		}
		return s.Say("step %s", display.Line(id))
	}
	var failed, remarks, toUndo []string
	hasCause := false // A closed gate is no failure that could explain a later one.
	for _, step := range steps {
		followsFailure := step.Finally && hasCause
		if step.Status == engine.StatusFailed && !step.Tolerated && !followsFailure {
			failed, hasCause = append(failed, step.ID), hasCause || !step.Gate
		}
	}
	for _, id := range h.WithoutUndo {
		if slices.Contains(failed, id) {
			remarks = append(remarks, s.Say("%s failed and has no undo", name(id)))
		} else {
			toUndo = append(toUndo, s.Say("%s has no undo", name(id)))
		}
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(h.FailedUndo))) {
		toUndo = append(toUndo, s.Say("%s could not be rolled back", name(id)))
	}
	if len(toUndo) > 0 {
		return append(remarks, s.Say("needs manual attention: %s", strings.Join(toUndo, ", ")))
	}
	if len(remarks) == 0 && len(failed) > 0 {
		return []string{s.Say("failed at %s", name(failed[len(failed)-1]))}
	}
	return remarks
}

// progress says how far a run has come on a host that it has changed and not finished.
func progress(steps []*engine.StepReport, s Style) string {
	renewal := slices.IndexFunc(steps, hasRenewed)
	hasRestartedPods := func(step *engine.StepReport) bool {
		return step.Role == engine.RoleParksManifest && step.Status != engine.StatusSkipped
	}
	hasVerified := func(step *engine.StepReport) bool {
		return step.Effect == engine.Reads && step.Status == engine.StatusOK && len(step.Done) > 0 && !step.Discarded
	}
	isRestored := func(step *engine.StepReport) bool {
		return step.Role == engine.RoleRenewsDue && step.Status == engine.StatusReverted
	}
	hasUndoneRun := func(step *engine.StepReport) bool {
		return step.Role == engine.RoleUndoesRun && step.Status != engine.StatusFailed
	}
	changes := slices.DeleteFunc(slices.Clone(steps), func(step *engine.StepReport) bool { return !mayHaveChangedHost(step) })
	isMoreThanBackup := func(step *engine.StepReport) bool { return len(step.Done) == 0 || step.Done[0].Backup == "" }
	switch {
	case renewal < 0 && slices.ContainsFunc(steps, isRestored):
		return s.Say("certificates restored")
	case slices.ContainsFunc(steps, hasUndoneRun):
		return s.Say("files restored")
	case len(changes) > 0 && !slices.ContainsFunc(changes, isMoreThanBackup):
		return s.Say("backed up, not renewed")
	case renewal < 0:
		return s.Say("partly changed")
	case slices.ContainsFunc(steps[renewal:], hasVerified):
		return s.Say("renewed and verified, later steps not finished")
	case slices.ContainsFunc(steps[renewal:], hasRestartedPods):
		return s.Say("renewed, not yet verified")
	}
	return s.Say("renewed, not restarted")
}

func hasRenewed(step *engine.StepReport) bool {
	return step.Role == engine.RoleRenewsDue && step.Status == engine.StatusChanged
}

// mayHaveChangedHost reports whether a step may have changed the host, even if that has failed or was undone.
func mayHaveChangedHost(step *engine.StepReport) bool {
	afterApply := []engine.Status{engine.StatusChanged, engine.StatusFailed, engine.StatusReverted}
	wasApplied := slices.Contains(afterApply, step.Status)
	isHook := step.FromOverlay && step.Effect != engine.Reads && !step.Gate // A harmless one may have drained the node.
	return (step.Effect == engine.Changes || isHook) && wasApplied
}
