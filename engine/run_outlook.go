package engine

import "slices"

// A step may refuse to begin a change that a later step of its play could not complete.

// forecaster is implemented by the Probe and the Host that a Runner gives to an action.
type forecaster interface {
	// Outlook returns the actions of the later steps that the play is sure to run on this host, as far as their
	// arguments are known. hosts are those on which the present step will have run by then.
	Outlook() (later []Action, hosts []string)
}

// Outlook implements forecaster.
func (r *recorder) Outlook() (later []Action, hosts []string) {
	s := r.s
	for _, batch := range s.play.Batches {
		hosts = append(hosts, batch...)
		if slices.Contains(batch, s.h.name) {
			break
		}
	}
	present := slices.IndexFunc(s.play.Steps, func(step PlannedStep) bool { return step.documentID == s.step.documentID })
	if present < 0 {
		return nil, hosts
	}
	for i := present + 1; i < len(s.play.Steps); i++ {
		for _, step := range s.play.Steps[i].itemsFor(s.h.name) {
			if step.Off != "" || step.Warns || step.bound(s.h.name).when != nil {
				continue
			}
			next := &stepRun{execution: s.execution, play: s.play, step: step, h: s.h}
			if action, err := next.newAction(); err == nil {
				later = append(later, action)
			}
		}
	}
	return later, hosts
}

// Outlook implements forecaster.
func (r readOnly) Outlook() (later []Action, hosts []string) { return outlook(r.Probe) }

// Outlook implements forecaster.
func (f *planProbe) Outlook() (later []Action, hosts []string) { return outlook(f.Probe) }

func outlook(p Probe) (later []Action, hosts []string) {
	if f, ok := p.(forecaster); ok {
		return f.Outlook()
	}
	return nil, nil
}
