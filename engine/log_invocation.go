package engine

import "cmp"

// Identity says which playbook a run has: the name of a built-in one, also for a copy of it, or else its file.
func (in *Invocation) Identity() string { return cmp.Or(in.BasedOn, in.Playbook) }
