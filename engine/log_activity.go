package engine

import "slices"

// Activity says how an operation was started and where it was at work, which its [Report] does not.
type Activity struct {
	Origin Origin                  // of the latest attempt
	Hosts  map[string]HostActivity // by name
}

// HostActivity is what an operation has done on one host.
type HostActivity struct {
	Actions    []string     // the actions that have run there, each once
	Changes    []StepChange // oldest first, without those that left nothing to undo
	Changing   string       // the step that was changing the host when the events ended, or ""
	WroteFiles bool
	OpenPlay   bool // a play has begun to act on the host, and has not succeeded there
}

// StepChange is a change that a step has begun to make.
type StepChange struct {
	Step, Action string
	Done         []Change // empty unless the change was completed and verified
	Reverted     bool
}

// Activity returns where the attempts were at work. It does not include the work of rollbacks.
func (p *Past) Activity() Activity { return p.state().activity() }

// Activity returns where the attempts were at work.
func (r *Replay) Activity() Activity { return r.state().activity() }

func (op *loggedOperation) activity() Activity {
	all := Activity{Origin: op.attempt.origin, Hosts: map[string]HostActivity{}}
	for name, h := range op.hosts {
		host := HostActivity{Actions: slices.Clone(h.actions), Changing: h.changing, WroteFiles: h.wroteFiles}
		for _, c := range h.changes {
			host.Changes = append(host.Changes, StepChange{Step: c.step, Action: c.action, Done: c.done, Reverted: c.undone})
		}
		for _, play := range h.plays {
			host.OpenPlay = host.OpenPlay || play.open
		}
		all.Hosts[name] = host
	}
	return all
}
