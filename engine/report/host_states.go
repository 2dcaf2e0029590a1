package report

import (
	"fmt"
	"io"
	"slices"

	"certbook/engine"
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
		fmt.Fprintf(w, "%s: %s\n", s.Names(hosts[text], mostNames), text)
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
	case h.Outcome == engine.OutcomePartial && slices.ContainsFunc(steps, hasRenewed):
		return s.outcome(h.Outcome) + s.Say("; ") + progress(steps, s)
	}
	return s.outcome(h.Outcome)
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
	switch {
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
