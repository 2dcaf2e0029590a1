package documents

import (
	"slices"

	"certbook/schema"
)

// isRepair reports whether 'certbook repair' starts the run, or its playbook is only for emergencies.
func (l *Loaded) isRepair() bool { return l.request.IsRepair || l.isForEmergencies() }

// isForEmergencies reports whether each run of the playbook skips the hooks at before_run and before_host.
func (l *Loaded) isForEmergencies() bool {
	return l.BasedOn() == "recover" || l.BasedOn() == "rollback"
}

// MustStart reports whether the run is a repair, a resume or a rollback. It starts even if it loses a gate or a cleanup.
func (l *Loaded) MustStart() bool { return l.isRepair() || l.request.AcceptSlips }

// SkippedInEmergency returns the ids of the steps that overlays have at before_run and before_host. A run skips them if
// the control plane is down.
func (l *Loaded) SkippedInEmergency() (ids []string) {
	for _, overlay := range slices.Concat(l.site, l.overlays) {
		for _, in := range overlay.Insert {
			if in.At == nil || !(schema.Place{Name: in.At.Value}).Precedes() {
				continue
			}
			for _, step := range in.Steps {
				ids = append(ids, step.ID.Value)
			}
		}
	}
	return ids
}
