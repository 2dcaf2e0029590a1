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
	out.Vars, out.SSH, out.Hosts, out.Groups, out.parents = nil, SSH{}, map[string]Host{}, map[string]Group{}, nil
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
	if inv.PinsHostKeys() && !out.PinsHostKeys() { // for a group that somebody has emptied, which must not unpin the others
		out.opened.Groups = map[string]Secret{"": {HostKeys: []Text{}}}
	}
	for name := range inv.Groups {
		out.Groups[name] = groupOf(inv.outside("", name))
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
	out := &Inventory{Version: 1, Hosts: map[string]Host{}, Groups: map[string]Group{}, Source: &Source{}, parts: list,
		opened: &Secrets{KeyPassphrases: map[string]Text{}, Hosts: map[string]Secret{}, Groups: map[string]Secret{}}}
	var parts []*Inventory
	var names []string
	for _, inv := range list {
		parts, names = append(parts, inv.flat()), append(names, inv.Source.Name)
	}
	out.Source.Name = strings.Join(names, " + ")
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
		out.Notes.Add(Pos{}, "%s: the same names stand for different machines (%s); NAME.1 is that of the first inventory, NAME.2 that of the second", out.Source.Name, some(slices.Sorted(maps.Keys(shared))))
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

// sharedNames returns the names that stand for different machines in flat inventories. It reports
// hosts that may be one machine, but are not defined alike.
func sharedNames(parts []*Inventory, d *Diagnostics) map[string]bool {
	shared := map[string]bool{}
	place := func(h Host) string { return fmt.Sprint(h.Address, h.Root, cmp.Or(h.SSH.Port, 22), h.SSH.Jump) }
	for i, part := range parts {
		for _, earlier := range parts[:i] {
			var unclear []string
			for name, h := range part.Hosts {
				switch other, both := earlier.Hosts[name]; {
				case !both || same(document(reflect.ValueOf(h)), document(reflect.ValueOf(other))):
				case h.Address.Value+h.Root != "" && other.Address.Value+other.Root != "" && place(h) != place(other):
					shared[name] = true
				default:
					unclear = append(unclear, name)
				}
			}
			if slices.Sort(unclear); len(unclear) > 0 {
				d.Add(Pos{}, "%s and %s have different settings for %s; define a host in only one of them, or use one inventory at a time", earlier.Source.Name, part.Source.Name, some(unclear))
			}
		}
	}
	for _, part := range parts {
		for name := range part.Hosts {
			if at := strings.LastIndexByte(name, '.'); at > 0 && shared[name[:at]] && strings.Trim(name[at+1:], "0123456789") == "" {
				d.Add(Pos{}, "%q stands for different machines, and %q is taken; use one inventory at a time", name[:at], name)
			}
		}
	}
	return shared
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
		inv.Hosts[name] = h
		if part.opened != nil {
			inv.opened.Hosts[name] = part.opened.Hosts[old]
		}
	}
	for name, g := range part.Groups {
		inv.Groups[name] = Group{Hosts: inv.Groups[name].Hosts} // even if it is empty
		for _, h := range g.Hosts {
			join(name, renamed(h.Value))
		}
	}
	if part.opened != nil {
		maps.Copy(inv.opened.KeyPassphrases, part.opened.KeyPassphrases)
		maps.Copy(inv.opened.Groups, part.opened.Groups)
	}
	inv.Source.Data = fmt.Appendln(inv.Source.Data, part.Source.SHA256())
	if part.Sealed != nil {
		inv.Source.Data = fmt.Appendln(inv.Source.Data, part.Sealed.SHA256())
		inv.Files = append(inv.Files, part.Sealed.Name)
	}
	if part.SecretsUnopened() {
		inv.Sealed = part.Sealed
	}
	inv.Overlays, inv.Files = append(inv.Overlays, part.Overlays...), append(inv.Files, part.Files...)
	inv.Notes.Append(&part.Notes)
	inv.Remarks.Append(&part.Remarks)
}
