package launch

import (
	"slices"

	"certbook/engine"
	"certbook/playbooks"
	"certbook/schema"
)

// addOptional puts the shipped overlays first that variables of the playbook renew turn on. Their
// plays cannot be in the playbook, where they would connect to and lock every worker for nothing.
func (l *loaded) addOptional() error {
	var list []*schema.Overlay
	var names []string
	if basedOn(l.playbook) == "renew" {
		names = slices.DeleteFunc(playbooks.Optional(), func(name string) bool { return !l.isTrue(name) })
	}
	if slices.Contains(names, "include_workers") && l.usesPlaces() {
		names = append(names, "workers_at_places")
	}
	for _, name := range names {
		overlay, err := l.optionalOverlay(name)
		if err != nil {
			return err
		}
		list = append(list, overlay)
	}
	l.site = append(list, l.site...)
	return l.addOtherCertificates(len(list))
}

// optionalOverlay returns one of the shipped overlays.
func (l *loaded) optionalOverlay(name string) (*schema.Overlay, error) {
	src, err := playbooks.OptionalSource(name)
	if err != nil {
		return nil, err
	}
	return l.cache.parseOverlay(src)
}

// isTrue reports whether a variable is true, or a list with items, on any host.
// Compiling reports a value of another type.
func (l *loaded) isTrue(name string) bool {
	for _, value := range l.compiler().Values(name) {
		if list, _ := value.([]any); value == true || len(list) > 0 {
			return true
		}
	}
	return false
}

// onlyWorkersFail reports whether a plan has changes, and has failed only on workers. Among hundreds,
// one is always down, which must not keep a timer from renewing the others and the masters.
func (j *Job) onlyWorkersFail(r *Result) bool {
	if r.Outcome != Offline && r.Outcome != Failed || !r.HasStep(engine.StatusPlanned) {
		return false
	}
	hasOtherHosts := j.docs.isTrue("include_workers") || j.docs.isTrue(otherCertificates)
	renewsOtherHosts := j.BasedOn() == "renew" && hasOtherHosts
	if j.BasedOn() != "kubelets" && !renewsOtherHosts {
		return false
	}
	failed := false
	for name, h := range r.Report.Hosts {
		if h.Err != nil && slices.Contains(j.docs.inventory.GroupsOf(name), "masters") {
			return false
		}
		failed = failed || h.Err != nil
	}
	return failed
}

// Workers returns the workers of the inventory that are no masters.
func (j *Job) Workers() []string {
	workers, _ := j.docs.inventory.Members("workers")
	masters, _ := j.docs.inventory.Members("masters")
	return slices.DeleteFunc(slices.Clone(workers), func(name string) bool { return slices.Contains(masters, name) })
}
