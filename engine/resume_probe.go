package engine

import "certbook/engine/internal/resume"

// resumedProbe is a probe that tells an action about the attempts that its run resumes.
type resumedProbe interface {
	// Resumed returns the ID of the first attempt, or "" in a new run. It also returns the steps that are not run again
	// on the host, and those that were rolled back there. It names them as [Workspace].Step does.
	Resumed() (operation string, done, rolledBack []string)
}

// Resumed implements resumedProbe.
func (r *recorder) Resumed() (operation string, done, rolledBack []string) {
	for key, step := range r.s.plan.past.steps {
		switch {
		case key.Host != r.s.h.name:
		case step.verdict == resume.Skip && !r.s.plan.past.results[key.Host][key.Step].tolerated:
			done = append(done, step.workspace)
		case step.wasRolledBack:
			rolledBack = append(rolledBack, step.workspace)
		}
	}
	return r.s.plan.Run.Operation, done, rolledBack
}

// Resumed implements resumedProbe.
func (r readOnly) Resumed() (operation string, done, rolledBack []string) { return resumedOn(r.Probe) }

// Resumed implements resumedProbe.
func (f *planProbe) Resumed() (operation string, done, rolledBack []string) {
	return resumedOn(f.Probe)
}

func resumedOn(p Probe) (operation string, done, rolledBack []string) {
	if probe, ok := p.(resumedProbe); ok {
		return probe.Resumed()
	}
	return "", nil, nil
}
