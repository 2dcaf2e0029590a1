package schema

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// Members returns the names of the hosts in a group, sorted. "all" is every host, and
// the name of a host is that host. ok is false if the name does not exist.
func (inv *Inventory) Members(name string) (hosts []string, ok bool) {
	if name == "all" {
		return slices.Sorted(maps.Keys(inv.Hosts)), true
	}
	if _, isHost := inv.Hosts[name]; isHost {
		return []string{name}, true
	}
	if _, isGroup := inv.Groups[name]; !isGroup {
		return nil, false
	}
	set, seen := map[string]bool{}, map[string]bool{}
	inv.gather(name, set, seen)
	return slices.Sorted(maps.Keys(set)), true
}

// gather adds the hosts of a group to set, and visits each group once.
func (inv *Inventory) gather(group string, set, seen map[string]bool) {
	if seen[group] {
		return
	}
	seen[group] = true
	for _, h := range inv.Groups[group].Hosts {
		set[h.Value] = true
	}
	for _, child := range inv.Groups[group].Groups {
		inv.gather(child.Value, set, seen)
	}
}

// Only returns a copy of the inventory that contains only the given hosts, without
// groups that are then empty.
func (inv *Inventory) Only(hosts []string) *Inventory {
	out := *inv
	out.Hosts, out.Groups, out.parents = map[string]Host{}, map[string]Group{}, nil
	for _, name := range hosts {
		out.Hosts[name] = inv.Hosts[name]
	}
	used := map[string]bool{}
	for _, name := range hosts {
		for _, g := range append(inv.GroupsOf(name), name) {
			used[g] = true
		}
	}
	empty := func(name Text) bool { return !used[name.Value] }
	for name, g := range inv.Groups {
		if !empty(Text{Value: name}) {
			g.Hosts, g.Groups = slices.DeleteFunc(slices.Clone(g.Hosts), empty), slices.DeleteFunc(slices.Clone(g.Groups), empty)
			out.Groups[name] = g
		}
	}
	return &out
}

// Select returns the hosts that a list of names refers to, sorted. Unknown names are
// added to d as errors.
func (inv *Inventory) Select(names Hosts, d *Diagnostics) []string {
	set := map[string]bool{}
	if !slices.ContainsFunc(names, func(n Text) bool { return !strings.HasPrefix(n.Value, "!") }) {
		for h := range inv.Hosts {
			set[h] = true
		}
	}
	for _, adding := range []bool{true, false} { // first the names that add hosts, then those that exclude them
		for _, n := range names {
			name, out := strings.CutPrefix(n.Value, "!")
			if out == adding {
				continue
			}
			members, ok := inv.Members(name)
			if !ok {
				inv.addUnknown(name, n.Pos, d)
				continue
			}
			for _, m := range members {
				if out {
					delete(set, m)
				} else {
					set[m] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(set))
}

// addUnknown adds an error for a name that is used at a position and is no host or group. A missing
// group of the shipped playbooks is an error of the inventory, and reported once for all plays.
func (inv *Inventory) addUnknown(name string, at Pos, d *Diagnostics) {
	text := clip(inv.missingRole(name))
	if text == "" {
		groups := slices.Sorted(maps.Keys(inv.Groups))
		hint := Suggest(name, slices.Concat([]string{"all"}, groups, slices.Sorted(maps.Keys(inv.Hosts))))
		if hint == "" && len(groups) > 0 {
			hint = "; its groups: " + some(groups)
		}
		d.Add(at, "no host or group %q in inventory %s%s", name, inv.Source.Name, hint)
		return
	}
	at = Pos{Source: &Source{Name: inv.Source.Name, Flag: true}} // without a line
	if i := slices.IndexFunc(d.list, func(m *Diagnostic) bool { return m.Message == text }); i >= 0 {
		at = d.list[i].Pos // Err leaves out duplicates
	}
	d.Add(at, "%s", text)
}

// Index prepares the data for GroupsOf. Call it when the groups are complete.
func (inv *Inventory) Index() { inv.parents = inv.parentsOf() }

func (inv *Inventory) parentsOf() map[string][]string {
	naming := map[string][]string{}
	for name, g := range inv.Groups {
		for _, member := range slices.Concat(g.Hosts, g.Groups) {
			if list := naming[member.Value]; len(list) == 0 || list[len(list)-1] != name {
				naming[member.Value] = append(list, name)
			}
		}
	}
	return naming
}

// GroupsOf returns the groups that contain a host, outermost first: a group comes after
// the groups that contain it; otherwise they are sorted by name.
func (inv *Inventory) GroupsOf(host string) []string {
	parents := inv.parents
	if parents == nil {
		parents = inv.parentsOf()
	}
	list := slices.Clone(parents[host])
	seen := map[string]bool{}
	for i := 0; i < len(list); i++ { // parents are appended to list
		if seen[list[i]] {
			list = slices.Delete(list, i, i+1)
			i--
			continue
		}
		seen[list[i]] = true
		list = append(list, parents[list[i]]...)
	}
	depths := map[string]int{}
	slices.SortFunc(list, func(a, b string) int {
		return cmp.Or(cmp.Compare(depth(a, parents, depths), depth(b, parents, depths)), strings.Compare(a, b))
	})
	return list
}

// depth returns the length of the longest chain of groups that contain name. known
// caches results; a group that is being computed counts as 0.
func depth(name string, parents map[string][]string, known map[string]int) int {
	if d, ok := known[name]; ok {
		return d
	}
	known[name] = 0
	deepest := 0
	for _, p := range parents[name] {
		deepest = max(deepest, depth(p, parents, known)+1)
	}
	known[name] = deepest
	return deepest
}

// cycles reports every group that contains itself, at the reference that closes the
// cycle.
func (inv *Inventory) cycles(d *Diagnostics) {
	done := map[string]bool{}
	var path []string
	var visit func(name string)
	visit = func(name string) {
		if done[name] {
			return
		}
		path = append(path, name)
		for _, child := range inv.Groups[name].Groups {
			if i := slices.Index(path, child.Value); i >= 0 {
				circle := append(slices.Clone(path[i:]), child.Value)
				d.Add(child.Pos, "group %q contains itself: %s", child.Value, strings.Join(circle, " -> "))
				continue
			}
			visit(child.Value)
		}
		path = path[:len(path)-1]
		done[name] = true
	}
	for _, name := range slices.Sorted(maps.Keys(inv.Groups)) {
		visit(name)
	}
}

// settingPlaces contains the positions of settings, by the name of a group or host.
type settingPlaces map[string]map[string]Pos

// add adds the variables, and the settings in the mapping at path, of a group or host.
func (l settingPlaces) add(name string, vars map[string]Value, top Value, path ...string) {
	l[name] = map[string]Pos{}
	for v, value := range vars {
		l[name]["variable "+v] = value.Pos()
	}
	if set, ok := top.lookup(path...); ok && !set.IsNull() && set.Node.Kind == yaml.MappingNode {
		for i := 0; i+1 < len(set.Node.Content); i += 2 {
			if key := (Value{Node: set.Node.Content[i], Source: top.Source}); key.Node.Value != "vars" {
				l[name]["setting "+key.Node.Value] = key.Pos()
			}
		}
	}
}

// conflicts reports settings that a host gets from two groups, if neither group
// contains the other and nothing more specific overrides them. Which one applies would
// be arbitrary.
func (inv *Inventory) conflicts(groups, hosts settingPlaces, d *Diagnostics) {
	maps.DeleteFunc(groups, func(_ string, set map[string]Pos) bool { return len(set) == 0 })
	parts, members := map[string]map[string]bool{}, map[string][]string{}
	for name := range groups {
		parts[name] = map[string]bool{}
		inv.gather(name, map[string]bool{}, parts[name])
		members[name], _ = inv.Members(name)
	}
	in := func(group, host string) bool {
		_, found := slices.BinarySearch(members[group], host)
		return found
	}
	names := slices.Sorted(maps.Keys(groups))
	earlier := map[string][]string{} // the groups of each host so far
	for _, one := range names {
		sets, overlapping := slices.Sorted(maps.Keys(groups[one])), map[string]bool{}
		for _, host := range members[one] {
			for _, other := range earlier[host] {
				overlapping[other] = true
			}
			earlier[host] = append(earlier[host], one)
		}
		for _, other := range slices.Sorted(maps.Keys(overlapping)) {
			if d.Len() > maxReported {
				return
			}
			if parts[one][other] || parts[other][one] {
				continue
			}
			for _, set := range sets {
				at, both := groups[other][set]
				if !both {
					continue
				}
				decided := func(host string) bool {
					_, own := hosts[host][set]
					return own || !in(other, host) || slices.ContainsFunc(names, func(n string) bool {
						_, sets := groups[n][set]
						return sets && n != one && n != other && (parts[one][n] || parts[other][n]) && in(n, host)
					})
				}
				if h := slices.IndexFunc(members[one], func(host string) bool { return !decided(host) }); h >= 0 {
					d.Add(groups[one][set], "host %q is in the groups %q and %q, which both define the %s (the other one at %s); define it for the host, or make one group part of the other",
						members[one][h], other, one, set, at)
				}
			}
		}
	}
}
