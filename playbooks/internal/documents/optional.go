package documents

import (
	"slices"

	"certbook/engine"
	"certbook/playbooks"
	"certbook/schema"
)

// addOptional puts the shipped overlays first that variables of the playbook renew turn on. Their
// plays cannot be in the playbook, where they would connect to and lock every worker for nothing.
func (l *Loaded) addOptional() error {
	var list []*schema.Overlay
	var names []string
	if l.BasedOn() == "renew" {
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
func (l *Loaded) optionalOverlay(name string) (*schema.Overlay, error) {
	src, err := playbooks.OptionalSource(name)
	if err != nil {
		return nil, err
	}
	return l.cache.parseOverlay(src)
}

// MastersToRecover returns the masters of a plan's inventory if the variable auto_recover is true for all of them.
func MastersToRecover(plan *engine.Plan) (masters []string) {
	for name, host := range plan.Hosts {
		if !slices.Contains(host.Groups, "masters") {
			continue
		}
		if allowed, _ := host.Vars["auto_recover"].(bool); !allowed {
			return nil
		}
		masters = append(masters, name)
	}
	return masters
}
