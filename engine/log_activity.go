package engine

import "slices"

// Activity says how an operation was started and what its steps have done, in more detail than its [Report].
type Activity struct {
	Origin Origin                  // of the latest attempt
	Hosts  map[string]HostActivity // by name

	// These lists cover all hosts and attempts, oldest first.
	Outputs  []LoggedOutputs
	Commands []LoggedCommand
	Files    []LoggedFile
}

// LoggedOutputs are the outputs with which a step has ended, as far as the log has them.
type LoggedOutputs struct {
	Host, Action string
	Values       map[string]any
}

// LoggedCommand is a command that a step has run.
type LoggedCommand struct {
	Host, Action string
	Line         string // see Command.Line
	Failed       bool
}

// LoggedFile is a file that a step has written or removed, or has tried to.
type LoggedFile struct{ Host, Action, Path string }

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
	Intended     []Change
	Done         []Change // empty unless the change was completed and verified
	Reverted     bool
}

// Activity returns where the attempts were at work. It does not include the work of rollbacks.
func (p *Past) Activity() Activity { return p.state().activity() }

// Activity returns where the attempts were at work.
func (r *Replay) Activity() Activity { return r.state().activity() }

func (op *loggedOperation) activity() Activity {
	all := Activity{
		Origin:   op.attempt.origin,
		Hosts:    map[string]HostActivity{},
		Outputs:  slices.Clone(op.outputs),
		Commands: slices.Clone(op.commands),
		Files:    slices.Clone(op.files),
	}
	for name, h := range op.hosts {
		host := HostActivity{Actions: slices.Clone(h.actions), Changing: h.changing, WroteFiles: h.wroteFiles}
		for _, c := range h.changes {
			change := StepChange{Step: c.step, Action: c.action, Intended: c.intent, Done: c.done, Reverted: c.undone}
			host.Changes = append(host.Changes, change)
		}
		for _, play := range h.plays {
			host.OpenPlay = host.OpenPlay || play.open
		}
		all.Hosts[name] = host
	}
	return all
}
