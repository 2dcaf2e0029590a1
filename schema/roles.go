package schema

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"certbook/schema/display"
	"certbook/schema/lazy"
)

// role is a group that the shipped playbooks use, and how inventories call it. The expressions
// match the result of bareName.
type role struct {
	name, hosts string
	plain       func() *regexp.Regexp // names that mean nothing else
	related     func() *regexp.Regexp // names of some such hosts, or of those of one of several clusters
	vague       func() *regexp.Regexp // names that mean it if no name is related
}

const (
	kubeWord = `(?:k8s?|kube|kubernetes|kubeadm)`
	filler   = `(?:` + kubeWord + `|cluster|nodes?|hosts?|servers?|vms?|group|role|tag|all)*`
)

func newRole(name, hosts, word, vague string) role {
	return role{name, hosts,
		lazy.Regexp(`^` + filler + `(?:` + word + `)s?` + filler + `$|` + kubeWord + `.*(?:` + word + `)`),
		lazy.Regexp(word),
		lazy.Regexp(`^` + filler + `(?:` + vague + `)s?` + filler + `$`)}
}

var roles = []role{
	newRole("masters", "the hosts of the control plane", `master|(?:control|ctrl)plane|`+kubeWord+`(?:control(?:ler)?|cp)`, `controller|manager|cp`),
	newRole("workers", "the other nodes", `worker|minion`, `node`),
	newRole("etcd", "the hosts of etcd", `etcd`, `etcd`),
}

// otherProduct matches the groups of other software that has masters or workers.
var otherProduct = lazy.Regexp(`ansible|jenkins|puppet|salt|sql|postgres|maria|mongo|redis|elastic|spark|hadoop|swarm|dns|ldap|nfs|k3s|k0s|rke2|^db|^lb|lb$|balancer|haproxy|keepalived`)

var bareName = strings.NewReplacer("_", "", "-", "", ".", "").Replace

// mastersAliases are the names of kubespray and KubeKey for the group masters.
var mastersAliases = []string{"kube_control_plane", "kube-master", "kube_master", "control-plane", "control_plane", "controlplane", "master"}

// AddMasters adds the group masters if it is missing and there is a group with one of
// its usual other names.
func (inv *Inventory) AddMasters() {
	if _, taken := inv.Members("masters"); taken {
		return
	}
	for _, name := range mastersAliases {
		if g, ok := inv.Groups[name]; ok {
			inv.Groups["masters"] = Group{Hosts: g.Hosts, Groups: g.Groups} // next to it, so that the precedence of variables does not change
			return
		}
	}
}

// AddRoles adds those of the groups masters, workers and etcd that are missing or empty, where exactly
// one set of hosts plainly means it. AboutRole says which.
func (inv *Inventory) AddRoles() {
	inv.AddMasters()
	inv.taken = map[string]string{}
	for _, r := range roles {
		if members, _ := inv.Members(r.name); len(members) > 0 {
			continue
		}
		groups, except := inv.meaning(r), ""
		if r.name == "workers" { // kube_node and the like may contain the masters
			except = "masters"
		}
		hosts := inv.outside(except, groups...)
		if len(hosts) > 0 {
			inv.Groups[r.name], inv.taken[r.name] = groupOf(hosts), strings.Join(groups, " with ")
		}
	}
}

func groupOf(hosts []string) (g Group) {
	for _, h := range hosts {
		g.Hosts = append(g.Hosts, Text{Value: h})
	}
	return g
}

// meaning returns the group that plainly has a role and contains all others that may have it, or
// else the groups that are plainly its parts.
func (inv *Inventory) meaning(r role) []string {
	plain, related := inv.groupsLike(r.plain()), inv.groupsLike(r.related())
	// A controller or manager may be Ansible's or OpenStack's, unless it has workers.
	if len(related) == 0 && (r.name != "masters" || len(inv.groupsLike(roles[1].plain())) > 0) {
		plain = inv.groupsLike(r.vague())
		related = plain
	}
	all := len(inv.outside("", related...))
	for _, name := range plain {
		if hosts, _ := inv.Members(name); len(hosts) == all {
			return []string{name}
		}
	}
	stems := map[string]bool{}
	for _, name := range related {
		stems[strings.TrimSuffix(joinOrder().ReplaceAllString(bareName(strings.ToLower(name)), ""), "s")] = true
	}
	if list := slices.Collect(maps.Keys(stems)); len(list) == 1 && r.plain().MatchString(list[0]) {
		return related
	}
	return nil
}

// joinOrder matches the words that tell the master of 'kubeadm init' from those that have joined.
var joinOrder = lazy.Regexp(`first|init(?:ial)?|primary|main|leader|additional|other|secondary|standby|join(?:ing)?|extra|follower`)

// groupsLike returns the groups with such a name that are not empty, sorted.
func (inv *Inventory) groupsLike(like *regexp.Regexp) []string {
	var list []string
	for name, g := range inv.Groups {
		if bare := bareName(strings.ToLower(name)); len(g.Hosts)+len(g.Groups) > 0 && like.MatchString(bare) && !otherProduct().MatchString(bare) {
			list = append(list, name)
		}
	}
	slices.Sort(list)
	return list
}

// outside returns the hosts of some groups that are not in another one, sorted.
func (inv *Inventory) outside(other string, groups ...string) []string {
	hosts, seen := map[string]bool{}, map[string]bool{}
	for _, name := range groups {
		inv.gather(name, hosts, seen)
	}
	members, _ := inv.Members(other)
	for _, h := range members {
		delete(hosts, h)
	}
	return slices.Sorted(maps.Keys(hosts))
}

// missingRole says what to do about a missing group of the shipped playbooks; "" for other names.
func (inv *Inventory) missingRole(name string) string {
	i := slices.IndexFunc(roles, func(r role) bool { return r.name == name })
	if i < 0 {
		return ""
	}
	text := display.Message("there is no group %q; add it, with %s", name, roles[i].hosts)
	switch related := inv.groupsLike(roles[i].related()); {
	case len(related) > 1:
		return display.Message("there is no group %q, and several may be meant: %s; if these are several clusters, work on one at a time: --%[1]s %[3]s; if they are one: --%[1]s %[4]s",
			name, some(related), related[0], strings.Join(related, ","))
	case len(related) == 1:
		return fmt.Sprintf("%s, or name them: --%s %s", text, name, related[0])
	case len(inv.Groups) > 0:
		return display.Message("%s, or name them with --%s GROUP; its groups: %s", text, name, some(slices.Sorted(maps.Keys(inv.Groups))))
	}
	return fmt.Sprintf("%s, or name them: --%s all", text, name)
}

// some lists the first of many names.
func some(names []string) string {
	const most = 20
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// AboutRole returns what to tell somebody who uses the group masters, workers or etcd: which group
// was taken for it, and whether it seems to have too few hosts or too many.
func (inv *Inventory) AboutRole(name string) []string {
	var lines []string
	say := func(format string, args ...any) {
		lines = append(lines, clip(inv.Source.Name+": "+fmt.Sprintf(format, args...)))
	}
	group, taken := inv.taken[name]
	if members, _ := inv.Members(name); name == "workers" && len(members) == 0 {
		if related := inv.groupsLike(roles[1].related()); len(related) > 0 {
			say("no hosts count as workers, although these groups sound like them: %s; choose with --workers %s", some(related), related[0])
		}
		return lines
	}
	if _, exists := inv.Groups[name]; !exists || taken && group == "" {
		return nil
	}
	if inv.parts != nil {
		return inv.aboutParts(name)
	}
	if taken {
		say("using the group %s as %s; --%[2]s GROUP chooses another", group, name)
	}
	if name != "masters" || len(inv.Groups) == 1 {
		return lines
	}
	if left := inv.outside(name, inv.groupsLike(roles[0].related())...); len(left) > 0 {
		say("left out, although in groups that sound like masters: %s; if they belong to this cluster, use --masters %s; another cluster needs a run of its own, with --masters GROUP",
			some(left), strings.Join(inv.groupsLike(roles[0].related()), ","))
	}
	if groups, first := inv.clusters(); len(groups) > 1 {
		say("the masters seem to belong to several clusters (%s); work on one at a time, such as --masters %s, or give each its own inventory", some(groups), strings.Join(first, ","))
	}
	return lines
}

// aboutParts is AboutRole for merged inventories.
func (inv *Inventory) aboutParts(name string) []string {
	var lines []string
	all, _ := inv.Members(name)
	several := name == "masters"
	for _, part := range inv.parts {
		lines = append(lines, part.AboutRole(name)...)
		hosts, _ := part.Members(name)
		several = several && len(hosts) < len(all)
	}
	if several {
		lines = append(lines, clip(inv.Source.Name+": the masters are from several inventories; if these are several clusters, renew one at a time, with a single -i"))
	}
	return lines
}

// clusterName matches the groups that are named after a cluster or an environment.
var clusterName = lazy.Regexp(`prod|prd|stag|stg|dev|test|^qa|qa$|^uat|uat$|cluster`)

// clusters returns groups with such names that divide the masters among them, and the masters in
// the first one.
func (inv *Inventory) clusters() (groups, first []string) {
	masters, used := map[string]bool{}, map[string]bool{}
	inv.gather("masters", masters, map[string]bool{})
	for _, name := range inv.groupsLike(clusterName()) {
		hosts, _ := inv.Members(name)
		hosts = slices.DeleteFunc(hosts, func(h string) bool { return !masters[h] })
		if len(hosts) == 0 || len(hosts) == len(masters) || slices.ContainsFunc(hosts, func(h string) bool { return used[h] }) {
			continue
		}
		for _, h := range hosts {
			used[h] = true
		}
		if groups = append(groups, name); first == nil {
			first = hosts
		}
	}
	return groups, first
}

// WithRole returns a copy of the inventory in which a group, such as masters, consists of the
// given hosts and groups. Every host keeps its settings, variables and secrets.
func (inv *Inventory) WithRole(name string, members Hosts) (*Inventory, error) {
	var d Diagnostics
	hosts := inv.Select(members, &d)
	if _, isHost := inv.Hosts[name]; isHost && !slices.Equal(hosts, []string{name}) {
		d.Add(Pos{}, "--%s: a host has this name; rename it", name)
	} else if len(hosts) == 0 && d.Empty() {
		d.Add(Pos{}, "--%s %s matches no host", name, members)
	}
	if err := d.Err(); err != nil {
		return nil, err
	}
	out := new(*inv)
	out.taken = map[string]string{}
	maps.Copy(out.taken, inv.taken)
	out.taken[name] = ""
	if now, _ := inv.Members(name); !slices.Equal(now, hosts) {
		out = out.flat()
		out.Groups[name] = groupOf(hosts)
		out.Index()
	}
	return out, nil
}
