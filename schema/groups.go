package schema

import (
	"cmp"
	"maps"
	"slices"
	"strings"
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
	members := map[string]bool{}
	inv.gather(name, members, map[string]bool{})
	return slices.Sorted(maps.Keys(members)), true
}

// gather adds the hosts of a group to hosts. The group and all groups within it are added to visited, and each
// is only entered once.
func (inv *Inventory) gather(group string, hosts, visited map[string]bool) {
	if visited[group] {
		return
	}
	visited[group] = true
	for _, h := range inv.Groups[group].Hosts {
		hosts[h.Value] = true
	}
	for _, child := range inv.Groups[group].Groups {
		inv.gather(child.Value, hosts, visited)
	}
}

// Only returns a copy of the inventory that contains only the given hosts, without
// groups that are then empty.
func (inv *Inventory) Only(hosts []string) *Inventory {
	out := *inv
	out.Hosts = map[string]Host{}
	out.Groups = map[string]Group{}
	out.parents = nil
	kept := map[string]bool{} // the hosts, and the groups that contain one of them
	for _, name := range hosts {
		out.Hosts[name] = inv.Hosts[name]
		kept[name] = true
		for _, group := range inv.GroupsOf(name) {
			kept[group] = true
		}
	}
	isLeftOut := func(name Text) bool { return !kept[name.Value] }
	for name, g := range inv.Groups {
		if kept[name] {
			g.Hosts = slices.DeleteFunc(slices.Clone(g.Hosts), isLeftOut)
			g.Groups = slices.DeleteFunc(slices.Clone(g.Groups), isLeftOut)
			out.Groups[name] = g
		}
	}
	return &out
}

// Select returns the hosts that a list of names refers to, sorted. A name that begins with ! excludes its hosts,
// wherever it is in the list. Unknown names are added to d as errors.
func (inv *Inventory) Select(names Hosts, d *Diagnostics) []string {
	var included, excluded Hosts
	for _, name := range names {
		if rest, excludes := strings.CutPrefix(name.Value, "!"); excludes {
			excluded = append(excluded, Text{Value: rest, Pos: name.Pos})
		} else {
			included = append(included, name)
		}
	}
	if len(included) == 0 {
		included = Hosts{{Value: "all"}}
	}
	selected := inv.membersOfAll(included, d)
	for host := range inv.membersOfAll(excluded, d) {
		delete(selected, host)
	}
	return slices.Sorted(maps.Keys(selected))
}

// membersOfAll returns the hosts that some names stand for. Unknown names are added to d as errors.
func (inv *Inventory) membersOfAll(names Hosts, d *Diagnostics) map[string]bool {
	hosts := map[string]bool{}
	for _, name := range names {
		members, ok := inv.Members(name.Value)
		if !ok {
			inv.addUnknown(name.Value, name.Pos, d)
		}
		for _, host := range members {
			hosts[host] = true
		}
	}
	return hosts
}

// addUnknown adds an error for a name that is used at a position and is no host or group. A missing
// group of the shipped playbooks is an error of the inventory, and reported once for all plays.
func (inv *Inventory) addUnknown(name string, at Pos, d *Diagnostics) {
	text := clip(inv.missingRole(name))
	if text == "" {
		groups := slices.Sorted(maps.Keys(inv.Groups))
		hint := Suggest(name, slices.Concat([]string{"all"}, groups, slices.Sorted(maps.Keys(inv.Hosts))))
		if hint == "" && len(groups) > 0 {
			hint = "; its groups: " + shortList(groups)
		}
		d.Add(at, "no host or group %q in inventory %s%s", name, inv.Source.Name, hint)
		return
	}
	at = Pos{Source: &Source{Name: inv.Source.Name, Flag: true}} // The error is about the whole inventory, so it has no line.
	if i := slices.IndexFunc(d.list, func(m *Diagnostic) bool { return m.Message == text }); i >= 0 {
		at = d.list[i].Pos // Err leaves out an error with the same text and position.
	}
	d.Add(at, "%s", text)
}

// Index prepares the data for GroupsOf. Call it when the groups are complete.
func (inv *Inventory) Index() { inv.parents = inv.parentsOf() }

// parentsOf returns, for each host and group, the groups that list it.
func (inv *Inventory) parentsOf() map[string][]string {
	parents := map[string][]string{}
	for name, g := range inv.Groups {
		for _, member := range slices.Concat(g.Hosts, g.Groups) {
			list := parents[member.Value]
			listedTwice := len(list) > 0 && list[len(list)-1] == name
			if !listedTwice {
				parents[member.Value] = append(list, name)
			}
		}
	}
	return parents
}

// GroupsOf returns the groups that contain a host, outermost first: a group comes after
// the groups that contain it; otherwise they are sorted by name.
func (inv *Inventory) GroupsOf(host string) []string {
	parents := inv.parents
	if parents == nil {
		parents = inv.parentsOf()
	}
	var groups []string
	seen := map[string]bool{}
	for queue := slices.Clone(parents[host]); len(queue) > 0; queue = queue[1:] {
		if group := queue[0]; !seen[group] {
			seen[group] = true
			groups = append(groups, group)
			queue = append(queue, parents[group]...)
		}
	}
	depths := map[string]int{}
	slices.SortFunc(groups, func(a, b string) int {
		return cmp.Or(cmp.Compare(depth(a, parents, depths), depth(b, parents, depths)), strings.Compare(a, b))
	})
	return groups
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

// checkCycles reports every group that contains itself, at the reference that closes the cycle.
func (inv *Inventory) checkCycles(d *Diagnostics) {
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
				cycle := append(slices.Clone(path[i:]), child.Value)
				d.Add(child.Pos, "group %q contains itself: %s", child.Value, strings.Join(cycle, " -> "))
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
