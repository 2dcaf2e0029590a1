package history

import (
	"fmt"
	"maps"
	"slices"
)

// Ended returns the run's state, the steps that were interrupted, and which run it resumed or
// rolled back.
func (r *Run) Ended() string {
	text := r.State()
	if r.Postponed {
		text += ", postponed"
	}
	if r.Finished.IsZero() {
		for _, host := range slices.Sorted(maps.Keys(r.InFlight)) {
			text += fmt.Sprintf(", %s in %s", host, r.InFlight[host])
		}
	}
	if r.Origin.Resumes != "" {
		text += ", resumed " + r.Origin.Resumes
	}
	if r.Origin.Undoes != "" {
		text += ", rolled back " + r.Origin.Undoes
	}
	return text
}
