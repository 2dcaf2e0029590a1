package procedure

import (
	"slices"
	"strings"
	"time"
)

// Work is what one command was to do. If that was held back, or has failed and left nothing to resume, it stays pending
// until a run does the same work, or the hosts show that it is done.
type Work struct {
	Playbook string `json:"playbook"` // It is as in [Procedure].
	Name     string `json:"name"`     // The playbook gives itself this name.
	Settings        // They include the variables that only last for this work.

	Inventory string `json:"inventory,omitempty"` // The files are found relative to it.

	Limit string   `json:"limit,omitempty"`
	Hosts []string `json:"hosts,omitempty"` // It is still to be done on these.

	Asks   []string `json:"asks,omitempty"`   // These assignments ask for a change that is not due, such as add_sans.
	Widens []string `json:"widens,omitempty"` // Without these assignments, a timer may find nothing due.

	// These are its values of renew_before, validity and names.
	Before   time.Duration `json:"before,omitempty"`
	Validity time.Duration `json:"validity,omitempty"`
	Names    []string      `json:"names,omitempty"`

	Run       string `json:"run,omitempty"` // It is the ID of the run, which may have no log.
	HasFailed bool   `json:"failed,omitempty"`
}

// Described returns the work with what its variables ask for, wherever they are written.
func (w Work) Described(inventory string, disk Disk) Work {
	vars := disk.variablesWith(inventory, w.Settings)
	w.Inventory = inventory
	w.Asks = disk.variablesWith("", w.Settings).asks() // Every run does what the inventory asks for.
	w.Before, w.Validity, w.Names = vars.threshold(), vars.duration("validity"), without(vars.list("names"), "all")
	return w
}

// Repeated returns the settings of the command that finishes the work, and the files that it has lost.
func (w Work) Repeated(today Today) (_ Settings, gone []string) {
	s := w.Settings
	if strings.Contains(w.Playbook, "/") { // The command names the user's own playbook where it is now.
		s.Copy = w.Playbook
	}
	if gone = only(s.Paths(), today.Disk.lacks); len(gone) > 0 {
		s = today.dropping(s, gone...)
	}
	return today.hidingTickets(Procedure{Settings: s}), gone
}

// IsRoutine reports whether the work only renews or restores what a check finds due or damaged.
func (w Work) IsRoutine() bool { return renews(w.Playbook) && len(w.Asks) == 0 }

// FollowsFromFindings reports whether a plain check shows all that the work was to do.
func (w Work) FollowsFromFindings() bool { return w.IsRoutine() && len(w.Widens) == 0 }

func renews(playbook string) bool {
	return slices.Contains([]string{"renew", "recover", "restore-ca", "classic"}, playbook)
}

// includes reports whether the work does on its hosts all that an earlier one was to do.
func (w Work) includes(earlier Work) bool {
	isLacked := func(asked string) bool {
		if earlier.HasFailed { // Its value may have been the mistake.
			return !hasVariable(w.Asks, asked)
		}
		return !slices.ContainsFunc(w.Asks, func(own string) bool { return len(without(wordsOf(asked), wordsOf(own)...)) == 0 })
	}
	wasMoved := w.Name == earlier.Name && strings.Contains(earlier.Playbook, ".") && Disk(ReadFile).lacks(earlier.Playbook)
	isSamePlaybook := w.Playbook == earlier.Playbook || wasMoved
	if w.Before < earlier.Before && len(w.Asks) == 0 { // Only the hosts can tell whether it has renewed enough.
		return false
	}
	return isSamePlaybook && !slices.ContainsFunc(earlier.Asks, isLacked)
}

// seesAllOf reports whether the work has the files and variables that may have made an earlier one due.
func (w Work) seesAllOf(earlier Work) bool {
	return len(without(earlier.Paths(), w.Paths()...))+len(without(earlier.Widens, w.Set...)) == 0
}

// Finishing returns the record after a run that has succeeded, and was not held back. If it is a timer that has found
// nothing to do, it only proves that its own work is done.
func (r Record) Finishing(done Work, isIdleTimer bool) Record {
	var left []Work
	for _, pending := range r.Pending {
		if done.includes(pending) && (!isIdleTimer || done.seesAllOf(pending)) {
			pending.Hosts = without(pending.Hosts, done.Hosts...)
			if done.Limit == "" || len(pending.Hosts) == 0 {
				continue
			}
		}
		left = append(left, pending)
	}
	r.Pending = left
	return r
}

// Postponing returns the record with work that is left to a later run, in place of the earlier tries at it.
func (r Record) Postponing(w Work, isTimer bool) Record {
	r = r.Finishing(w, isTimer)
	r.Pending = append(r.Pending, w)
	return r
}

// Dismissing returns the record without some of its pending work.
func (r Record) Dismissing(isDismissed func(Work) bool) Record {
	r.Pending = slices.DeleteFunc(slices.Clone(r.Pending), isDismissed)
	return r
}
