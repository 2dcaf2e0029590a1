package history

import (
	"slices"

	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// Rollback is what is needed to undo an operation.
type Rollback struct {
	Run     *Run                // its first attempt; Run.Origin.Invocation has the flags it was started with
	Hosts   []string            // those on which it changed something, or may have left a play open
	Done    engine.Past         // what it did, without what was undone since
	Actions map[string][]string // by host: the actions that ran there

	Operation Operation
}

// Rollback finds the operation to undo, given any of its attempts.
func (d Dir) Rollback(name string) (*Rollback, error) {
	run, err := d.Run(name)
	if err != nil {
		return nil, err
	}
	all, _ := d.Runs()
	return d.rollback(all.Operation(run))
}

func (d Dir) rollback(op Operation) (*Rollback, error) {
	if err := d.checkWhole(op); err != nil {
		return nil, err
	}
	past, err := op.past()
	if err != nil {
		return nil, err
	}
	r := &Rollback{Run: op.First(), Hosts: op.changedHosts(), Done: past, Actions: map[string][]string{}, Operation: op}
	for name, h := range past.Activity().Hosts {
		if len(h.Actions) > 0 {
			r.Actions[name] = h.Actions
		}
		if h.OpenPlay && op.Unfinished() { // Even if nothing was changed there, finally may have yet to run.
			r.Hosts = append(r.Hosts, name)
		}
	}
	slices.Sort(r.Hosts)
	if r.Hosts = slices.Compact(r.Hosts); len(r.Hosts) == 0 {
		return nil, display.Errorf("run %s changed nothing; there is nothing to roll back", r.Run.ID)
	}
	return r, op.checkTrusted()
}

// LastChange returns the first attempt of the newest operation that can be rolled back and was not, or
// nil. It ignores rollbacks.
func (d Dir) LastChange() (*Run, error) {
	if err := d.readable(); err != nil {
		return nil, err
	}
	all, _ := d.Runs()
	for _, run := range slices.Backward(all) {
		if run.Origin.Undoes != "" || run.succeeded() && len(run.changedHosts()) == 0 {
			continue
		}
		if op := all.Operation(run); op.UndoneBy() == nil {
			if r, err := d.rollback(op); err == nil {
				return r.Run, nil
			}
		}
	}
	return nil, nil
}

// Owns reports whether a run is an attempt of the operation, or tried to undo it. Locks that
// these left behind may be taken over.
func (r *Rollback) Owns(run string) bool { return r.Operation.Owns(run) }

// Variables returns the variables of the playbook rollback that come from the logs: the IDs of the
// attempts, and the SHA-256 that each file had before each of them.
func (r *Rollback) Variables() map[string]schema.Value {
	hashes := map[string]map[string]map[string]string{} // by host, attempt and file
	for _, host := range r.Hosts {
		hashes[host] = map[string]map[string]string{}
		for _, run := range r.Operation.Attempts {
			hashes[host][run.ID] = map[string]string{} // even if no file was replaced there
		}
	}
	for _, step := range slices.Backward(r.Done.Applied()) { // the first one counts
		for _, a := range step.Attempts {
			if files := hashes[step.Host][a.Run]; files != nil {
				for file, hash := range a.Replaced {
					if files[file] != engine.Withheld {
						files[file] = hash
					}
				}
			}
		}
	}
	first := map[string]map[string]string{}
	for host, attempts := range hashes {
		first[host] = attempts[r.Run.ID]
		delete(attempts, r.Run.ID)
	}
	from := "the log of run " + r.Run.ID
	return map[string]schema.Value{"undo": schema.Literal(r.Run.ID, from), "hashes": schema.Literal(first, from), "resumes": schema.Literal(hashes, from)}
}

// Irreversible returns the steps that changed something which a rollback cannot undo without the
// documents of the run, as HOST/STEP (ACTION), or HOST/STEP (ACTION on MACHINE) for a step that ran on
// another machine.
func (r *Rollback) Irreversible(known engine.Registry) []string {
	var list []string
	for _, step := range r.Done.Applied() {
		if action := known[step.Action]; action.New == nil || action.Rollback() == engine.NotReverted {
			list = append(list, step.String())
		}
	}
	slices.Sort(list)
	return list
}
