package procedure

import (
	"slices"
	"time"
)

// Record is what a controller remembers of the commands for one cluster. Its methods return changed copies.
type Record struct {
	// Procedures has one for each built-in playbook that was used. That of the last changing or held-back run is last.
	Procedures []Procedure `json:"procedures,omitempty"`

	Pending []Work    `json:"pending,omitempty"`
	AsOf    time.Time `json:"as_of,omitzero"` // The record includes the runs that have started before this time.

	Fleet []string `json:"-"` // A fleet has last given the cluster these overlays. The status stores them itself.
}

// Of returns the procedure of a built-in playbook, which is empty if that was never used.
func (r Record) Of(playbook string) (p Procedure, isKnown bool) {
	if i := r.index(playbook); i >= 0 {
		return r.Procedures[i], true
	}
	return Procedure{Playbook: playbook}, false
}

func (r Record) index(playbook string) int {
	return slices.IndexFunc(r.Procedures, func(p Procedure) bool { return p.Playbook == playbook })
}

// Behind returns the procedures that a run of a playbook should follow, the oldest first. These are its own, or else
// that of the renewal, and that of the last run if it had gates or hooks.
func (r Record) Behind(playbook string) (list []Procedure) {
	own := r.index(playbook)
	if own < 0 {
		own = r.index("renew")
	}
	for i, p := range r.Procedures {
		if isLast := i == len(r.Procedures)-1; i == own || isLast && p.HasSteps() {
			list = append(list, p)
		}
	}
	return list
}

// WithLast returns the record with the procedure of a run that has changed hosts, or was held back.
func (r Record) WithLast(p Procedure) Record {
	isReplaced := func(other Procedure) bool { return other.Playbook == p.Playbook }
	r.Procedures = append(slices.DeleteFunc(slices.Clone(r.Procedures), isReplaced), p)
	return r
}

// With returns the record with the procedure of any other run. The last one stays last.
func (r Record) With(p Procedure) Record {
	i := r.index(p.Playbook)
	if i < 0 {
		r.Procedures = append([]Procedure{p}, r.Procedures...)
		return r
	}
	r.Procedures = slices.Clone(r.Procedures)
	r.Procedures[i] = p
	return r
}

// Run is how a command has ended that could have changed the cluster.
type Run struct {
	Procedure
	HasChanged bool // It has got as far as a change.
	IsHeldBack bool
	HasFailed  bool
	IsRepair   bool // A repair has variables of its own, and cannot run a copy.
}

// After returns the record after a run. Only a run that goes on without a part of the procedure, after its warning,
// drops that part. Any other run can only add the site's steps to it.
func (r Record) After(run Run, today Today) Record {
	lacking := r.Lacking(run.Procedure, today.Disk)
	known, isKnown := r.Of(run.Playbook)
	if run.HasChanged {
		r = r.waiving(lacking)
	}
	switch {
	case run.IsRepair && (!known.IsEmpty() || !run.HasSteps()):
		return r
	case run.HasChanged, run.IsHeldBack && len(lacking) == 0:
		return r.WithLast(run.Procedure)
	case run.HasFailed && !run.HasSteps():
		return r
	case !isKnown:
		return r.With(run.Procedure)
	}
	return r.With(known.adding(run.Procedure, lacking, today))
}

// adding returns the procedure with the site's steps that a later one has. That one lacks some files.
func (p Procedure) adding(later Procedure, lacking []File, today Today) Procedure {
	fitting := later.Restoring(lacking, today.Disk)
	if displacesSteps := len(fitting.Paths()) < len(later.Paths()); displacesSteps {
		return p
	}
	isLacked := func(f File) bool { return slices.Contains(pathsOf(lacking), f.Path) }
	isReplaced := func(f File) bool {
		return len(f.Steps) > 0 && !isLacked(f) && !slices.ContainsFunc(f.Steps, Step.isOff)
	}
	p.Settings = p.Without(without(pathsOf(only(p.Files, isReplaced)), later.Paths()...)...)
	added := today.take(later, Settings{}, "")
	added.Set, added.Outdated = without(added.Set, added.Outdated...), nil
	p.Settings = p.With(added)
	p.Files = append(except(later.Files, isLacked), only(p.Files, isLacked)...)
	p.ForGates = mergeAssignments(p.ForGates, later.ForGates)
	return p
}

// waiving returns the record without the steps that the user has gone on without, so that no run names them again.
// A step that only fits its own playbook stays, because a run of another one could not have had it.
func (r Record) waiving(lacking []File) Record {
	isAtHookPoint := func(step Step) bool { return step.At != "" }
	waive := func(file File) File {
		if slices.Contains(pathsOf(lacking), file.Path) {
			file.Steps = except(file.Steps, isAtHookPoint)
		}
		return file
	}
	r.Procedures = mapped(r.Procedures, func(p Procedure) Procedure {
		p.Files = mapped(p.Files, waive)
		return p
	})
	return r
}
