package launch

import (
	"maps"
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
	if l.shipped() && l.playbook.Name.Value == "renew" {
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

// isTrue reports whether the documents set a variable to true, or to a list with items, for any host.
// Compiling reports a value of another type.
func (l *loaded) isTrue(name string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(l.valuesOf(name))), enables)
}

// valuesOf returns the value that the documents give a variable, for each host that gets one.
func (l *loaded) valuesOf(name string) map[string]schema.Value {
	values := map[string]schema.Value{}
	var common schema.Value
	for _, overlay := range slices.Concat(l.site, l.overlays) {
		if v, ok := overlay.Vars[name]; ok {
			common = v
		}
	}
	for host := range l.inventory.Hosts {
		value := common
		for _, vars := range []map[string]schema.Value{l.inventory.VarsOf(host), l.set} {
			if v, ok := vars[name]; ok {
				value = v
			}
		}
		if value.Node != nil {
			values[host] = value
		}
	}
	return values
}

// enables reports whether a value is true, or a list with items. A single value counts as such a list.
func enables(value schema.Value) bool {
	var on bool
	if value.Node.Tag == "!!bool" {
		return value.Node.Decode(&on) == nil && on
	}
	return len(value.Items()) > 0
}

// onlyWorkersFail reports whether a plan has changes, and has failed only on workers. Among hundreds,
// one is always down, which must not keep a timer from renewing the others and the masters.
func (j *Job) onlyWorkersFail(r *Result) bool {
	if r.Outcome != Offline && r.Outcome != Failed || !r.HasStep(engine.StatusPlanned) {
		return false
	}
	hasOtherHosts := j.docs.isTrue("include_workers") || j.docs.isTrue(otherCertificates)
	if j.origin.Invocation.Playbook != "kubelets" && (j.origin.Invocation.Playbook != "renew" || !hasOtherHosts) {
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
