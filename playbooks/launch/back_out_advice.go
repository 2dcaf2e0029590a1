package launch

import (
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/advice"
)

// wayBack has the names of the keys whose rotation a run or a plan backs out of.
//
// The hosts show how far a rotation is, but not where the user wants to go. So a check advises the next stage, which
// may be the drop: the opposite of what this user has asked for, and not to be undone.
type wayBack []string

// wayBack returns nothing if the job goes forward, or if plan-rotation has found that it cannot back out.
func (j *Job) wayBack(rep *engine.Report) (names wayBack) {
	stage := ""
	for _, assignment := range j.origin.Invocation.Set {
		if strings.HasPrefix(assignment, "stage=") {
			stage = assignment // The last one counts.
		}
	}
	if stage != stageBack {
		return nil
	}
	for _, host := range rep.Order {
		for _, step := range rep.Steps[host] {
			if !plansRotation(step.Action) || step.Status != engine.StatusOK || len(names) > 0 {
				continue
			}
			for _, change := range keyChanges(step.Outputs) {
				names = append(names, change.Name)
			}
		}
	}
	return names
}

// turn replaces advice to go on with the rotation of these keys by the command that backs out of it.
func (w wayBack) turn(a advice.Advice) advice.Advice {
	cas := strings.Split(strings.Trim(a.Variable("cas"), "[]"), ",")
	isBackedOut := func(name string) bool { return slices.Contains(w, name) }
	switch {
	case a.Runs(advice.RotateSAKey) && isBackedOut("sa"):
		a.Set = advice.Join(stageBack)
	case a.Runs(advice.RotateCA) && slices.ContainsFunc(cas, isBackedOut):
		a.Set = advice.Join(stageBack, advice.List("cas", w...))
	}
	return a
}

// turnFindings turns the advice in the findings of all hosts.
func (w wayBack) turnFindings(rep *engine.Report) {
	if len(w) == 0 {
		return
	}
	for _, h := range rep.Hosts {
		h.Findings = slices.Clone(h.Findings) // The events of the run share them.
		for i, f := range h.Findings {
			h.Findings[i] = f.With(w.turn(f.Advised()))
		}
	}
}
