package schema

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// flat returns a copy of the inventory in which each host has all its settings, variables and
// secrets itself, and groups only list hosts.
func (inv *Inventory) flat() *Inventory {
	out := *inv
	out.Vars = nil
	out.SSH = SSH{}
	out.Hosts = map[string]Host{}
	out.Groups = map[string]Group{}
	out.parents = nil
	if inv.opened != nil {
		out.opened = &Secrets{KeyPassphrases: inv.opened.KeyPassphrases, Hosts: map[string]Secret{}}
	}
	for name, h := range inv.Hosts {
		h.SSH, h.Vars = inv.SSHOf(name), inv.VarsOf(name)
		out.Hosts[name] = h
		if inv.opened != nil {
			s := Secret{HostKeys: inv.HostKeys(name)}
			s.SudoPassword.Value, _ = inv.SudoPassword(name)
			s.SSHPassword.Value, _ = inv.SSHPassword(name)
			out.opened.Hosts[name] = s
		}
	}
	if inv.PinsHostKeys() && !out.PinsHostKeys() {
		// Only a group without hosts has pinned keys. The other hosts must not be trusted just because it is empty.
		out.opened.Groups = map[string]Secret{"": {HostKeys: []Text{}}}
	}
	for name := range inv.Groups {
		out.Groups[name] = groupOf(inv.hostsIn(name))
	}
	return &out
}

// MergeInventories returns an inventory with the hosts of several. Groups of the same name are
// joined. What an inventory sets for all hosts or for a group applies only to its own hosts.
//
// If a name stands for machines at different addresses, they become NAME.1, NAME.2, after the
// number of their inventory, and NAME becomes their group.
func MergeInventories(list ...*Inventory) (*Inventory, error) {
	if len(list) == 1 {
		return list[0], nil
	}
	var parts []*Inventory
	var names []string
	for _, inv := range list {
		parts = append(parts, inv.flat())
		names = append(names, inv.Source.Name)
	}
	out := &Inventory{
		Version: 1,
		Hosts:   map[string]Host{},
		Groups:  map[string]Group{},
		Source:  &Source{Name: strings.Join(names, " + ")},
		parts:   list,
		opened:  &Secrets{KeyPassphrases: map[string]Text{}, Hosts: map[string]Secret{}, Groups: map[string]Secret{}},

		Unprefixed: map[string]Pos{},
		IsAnsible:  list[0].IsAnsible,
	}
	var d Diagnostics
	shared := sharedNames(parts, &d)
	for i, part := range parts {
		out.add(part, func(host string) string {
			if shared[host] {
				return fmt.Sprintf("%s.%d", host, i+1)
			}
			return host
		})
	}
	if len(shared) > 0 {
		out.Notes.Add(Pos{}, "%s: the same names stand for different machines (%s); NAME.1 is that of the first inventory, NAME.2 that of the second",
			out.Source.Name, shortList(slices.Sorted(maps.Keys(shared))))
	}
	for _, name := range slices.Sorted(maps.Keys(out.Groups)) {
		if _, both := out.Hosts[name]; both {
			d.Add(Pos{}, "%s: %q is the name of both a host and a group; rename one", out.Source.Name, name)
		}
	}
	if out.Sealed != nil {
		out.opened = nil
	}
	out.Index()
	return out, d.Err()
}

// sharedNames returns the names that stand for different machines in flat inventories. Hosts that may be one
// machine, but are not defined alike, are errors.
func sharedNames(parts []*Inventory, d *Diagnostics) map[string]bool {
	shared := map[string]bool{}
	for i, part := range parts {
		for _, earlier := range parts[:i] {
			var unclear []string
			for name, h := range part.Hosts {
				other, inBoth := earlier.Hosts[name]
				switch {
				case !inBoth, h.isDefinedLike(other):
				case h.isOtherMachineThan(other):
					shared[name] = true
				default:
					unclear = append(unclear, name)
				}
			}
			if len(unclear) > 0 {
				slices.Sort(unclear)
				d.Add(Pos{}, "%s and %s have different settings for %s; define a host in only one of them, or use one inventory at a time",
					earlier.Source.Name, part.Source.Name, shortList(unclear))
			}
		}
	}
	for _, part := range parts {
		for name := range part.Hosts {
			if stem, isNumbered := cutNumber(name); isNumbered && shared[stem] {
				d.Add(Pos{}, "%q stands for different machines, and %q is taken; use one inventory at a time", stem, name)
			}
		}
	}
	return shared
}

// isDefinedLike reports whether two hosts have the same settings and variables.
func (h *Host) isDefinedLike(other Host) bool {
	return sameNode(toNode(reflect.ValueOf(*h)), toNode(reflect.ValueOf(other)))
}

// isOtherMachineThan reports whether both hosts say where they are, and are not at the same place.
func (h *Host) isOtherMachineThan(other Host) bool {
	hasLocation := func(h Host) bool { return h.Address.Value != "" || h.Root != "" }
	location := func(h Host) string { return fmt.Sprint(h.Address, h.Root, cmp.Or(h.SSH.Port, 22), h.SSH.Jump) }
	return hasLocation(*h) && hasLocation(other) && location(*h) != location(other)
}

// cutNumber returns NAME for a name of the form NAME.1.
func cutNumber(name string) (stem string, isNumbered bool) {
	dot := strings.LastIndexByte(name, '.')
	if dot <= 0 {
		return "", false
	}
	return name[:dot], strings.Trim(name[dot+1:], "0123456789") == ""
}

// add adds a flat inventory to one that is being merged.
func (inv *Inventory) add(part *Inventory, renamed func(host string) string) {
	join := func(group, host string) {
		inv.Groups[group] = Group{Hosts: append(inv.Groups[group].Hosts, Text{Value: host})}
	}
	for old, h := range part.Hosts {
		name := renamed(old)
		if name != old {
			join(old, name)
		}
		refused := inv.Hosts[name].Refused
		h.Refused.Append(&refused)
		h.Overlays = slices.Concat(inv.Hosts[name].Overlays, h.Overlays)
		inv.Hosts[name] = h
		if part.opened != nil {
			inv.opened.Hosts[name] = part.opened.Hosts[old]
		}
	}
	for name, g := range part.Groups {
		inv.Groups[name] = Group{Hosts: inv.Groups[name].Hosts} // An empty group is kept, too.
		for _, h := range g.Hosts {
			join(name, renamed(h.Value))
		}
	}
	if part.opened != nil {
		maps.Copy(inv.opened.KeyPassphrases, part.opened.KeyPassphrases)
		maps.Copy(inv.opened.Groups, part.opened.Groups)
	}
	inv.addOrigin(part)
}

// addOrigin records the files and notes of a part. The data of a merged inventory is the list of its parts'
// hashes, so that its own hash changes with any of them.
func (inv *Inventory) addOrigin(part *Inventory) {
	inv.Source.Data = fmt.Appendln(inv.Source.Data, part.Source.SHA256())
	if part.Sealed != nil {
		inv.Source.Data = fmt.Appendln(inv.Source.Data, part.Sealed.SHA256())
		inv.Files = append(inv.Files, part.Sealed.Name)
	}
	if part.SecretsUnopened() {
		inv.Sealed = part.Sealed
	}
	inv.Source.slips = append(inv.Source.slips, part.Source.slips...)
	inv.Overlays = append(inv.Overlays, part.Overlays...)
	inv.Files = append(inv.Files, part.Files...)
	inv.OverlayErrors.Append(&part.OverlayErrors)
	inv.Notes.Append(&part.Notes)
	inv.Remarks.Append(&part.Remarks)
	maps.Copy(inv.Unprefixed, part.Unprefixed)
}
