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

// Waiving returns the record without the steps that the user has gone on without, so that no run names them again.
// A step that only fits its own playbook stays, because a run of another one could not have had it.
func (r Record) Waiving(lacking []File) Record {
	isWaived := func(step Step) bool {
		_, isLacking := Procedure{Files: lacking}.find(step)
		return isLacking && step.At != ""
	}
	r.Procedures = slices.Clone(r.Procedures)
	for i, p := range r.Procedures {
		r.Procedures[i].Files = slices.Clone(p.Files)
		for k, file := range p.Files {
			r.Procedures[i].Files[k].Steps = slices.DeleteFunc(slices.Clone(file.Steps), isWaived)
		}
	}
	return r
}
