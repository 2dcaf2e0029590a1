package schema

import (
	"maps"
	"slices"

	"gopkg.in/yaml.v3"
)

// definitions says where groups or hosts define their variables and settings. The first key is the name of a
// group or host. The second is what it defines, in the words of a message: "variable x" or "setting user".
type definitions map[string]map[string]Pos

// add records the variables of a group or host, and the settings in the mapping at path below its node.
func (defs definitions) add(name string, vars map[string]Value, node Value, path ...string) {
	defs[name] = map[string]Pos{}
	for variable, value := range vars {
		defs[name]["variable "+variable] = value.Pos()
	}
	settings, found := node.lookup(path...)
	if !found || settings.IsNull() || settings.Node.Kind != yaml.MappingNode {
		return
	}
	for key := range settings.pairs() {
		if key.Node.Value != "vars" {
			defs[name]["setting "+key.Node.Value] = key.Pos()
		}
	}
}

func (defs definitions) has(name, setting string) bool {
	_, found := defs[name][setting]
	return found
}

// checkConflicts reports variables and settings that a host gets from two groups, if neither group contains the
// other and nothing more specific overrides them. The choice between the two would be arbitrary.
func (inv *Inventory) checkConflicts(ofGroups, ofHosts definitions, d *Diagnostics) {
	search := newConflictSearch(inv, ofGroups, ofHosts)
	earlierGroups := map[string][]string{} // for each host, its groups that the loop has passed
	for _, group := range search.groups {
		overlapping := map[string]bool{}
		for _, host := range search.members[group] {
			for _, other := range earlierGroups[host] {
				overlapping[other] = true
			}
			earlierGroups[host] = append(earlierGroups[host], group)
		}
		settings := slices.Sorted(maps.Keys(ofGroups[group]))
		for _, other := range slices.Sorted(maps.Keys(overlapping)) {
			if d.Len() > maxReported {
				return
			}
			search.compare(group, other, settings, d)
		}
	}
}

// conflictSearch has what checkConflicts needs to know about the groups that define anything.
type conflictSearch struct {
	ofGroups, ofHosts definitions

	groups   []string                   // sorted
	members  map[string][]string        // the hosts of each group, sorted
	contains map[string]map[string]bool // contains[outer][inner] is true if inner is part of outer, at any depth
}

func newConflictSearch(inv *Inventory, ofGroups, ofHosts definitions) *conflictSearch {
	s := &conflictSearch{ofGroups: ofGroups, ofHosts: ofHosts, members: map[string][]string{}, contains: map[string]map[string]bool{}}
	for _, group := range slices.Sorted(maps.Keys(ofGroups)) {
		if len(ofGroups[group]) == 0 {
			continue
		}
		s.groups = append(s.groups, group)
		s.members[group], _ = inv.Members(group)
		s.contains[group] = map[string]bool{}
		inv.gather(group, map[string]bool{}, s.contains[group])
	}
	return s
}

// compare reports those settings of a group that conflict with another group. Each error names one host.
func (s *conflictSearch) compare(group, other string, settings []string, d *Diagnostics) {
	if s.contains[group][other] || s.contains[other][group] { // The inner group wins.
		return
	}
	for _, setting := range settings {
		if !s.ofGroups.has(other, setting) {
			continue
		}
		for _, host := range s.members[group] {
			if s.isMember(host, other) && !s.isOverridden(host, setting, group, other) {
				d.Add(s.ofGroups[group][setting], "host %q is in the groups %q and %q, which both define the %s (the other one at %s); "+
					"define it for the host, or make one group part of the other",
					host, other, group, setting, s.ofGroups[other][setting])
				break
			}
		}
	}
}

// isOverridden reports whether a host defines a setting itself, or gets it from a third group that is part of
// one of the two.
func (s *conflictSearch) isOverridden(host, setting, group, other string) bool {
	if s.ofHosts.has(host, setting) {
		return true
	}
	return slices.ContainsFunc(s.groups, func(third string) bool {
		if third == group || third == other {
			return false
		}
		isInner := s.contains[group][third] || s.contains[other][third]
		return isInner && s.ofGroups.has(third, setting) && s.isMember(host, third)
	})
}

func (s *conflictSearch) isMember(host, group string) bool {
	_, found := slices.BinarySearch(s.members[group], host)
	return found
}
