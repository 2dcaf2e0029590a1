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
	name    string
	hosts   string                // what messages call its hosts
	plain   func() *regexp.Regexp // names that mean nothing else
	related func() *regexp.Regexp // names of some such hosts, or of those of one of several clusters
	vague   func() *regexp.Regexp // names that mean it if no name is related
}

const (
	kubeWord = `(?:k8s?|kube|kubernetes|kubeadm)`
	filler   = `(?:` + kubeWord + `|cluster|nodes?|hosts?|servers?|vms?|group|role|tag|all)*`
)

// newRole returns a role. word and vague are regular expressions for the words that name it clearly and vaguely.
func newRole(name, hosts, word, vague string) role {
	return role{
		name:    name,
		hosts:   hosts,
		plain:   lazy.Regexp(`^` + filler + `(?:` + word + `)s?` + filler + `$|` + kubeWord + `.*(?:` + word + `)`),
		related: lazy.Regexp(word),
		vague:   lazy.Regexp(`^` + filler + `(?:` + vague + `)s?` + filler + `$`),
	}
}

var (
	mastersRole = newRole("masters", "the hosts of the control plane",
		`master|(?:control|ctrl)plane|`+kubeWord+`(?:control(?:ler)?|cp)`, `controller|manager|cp`)
	workersRole = newRole("workers", "the other nodes", `worker|minion`, `node`)
	etcdRole    = newRole("etcd", "the hosts of etcd", `etcd`, `etcd`)

	roles = []role{mastersRole, workersRole, etcdRole}
)

// otherProduct matches the groups of other software that has masters or workers.
var otherProduct = lazy.Regexp(`ansible|jenkins|puppet|salt|sql|postgres|maria|mongo|redis|elastic|` +
	`spark|hadoop|swarm|dns|ldap|nfs|k3s|k0s|rke2|^db|^lb|lb$|balancer|haproxy|keepalived`)

var separators = strings.NewReplacer("_", "", "-", "", ".", "")

// bareName returns the name of a group in lower case, without the separators between its words.
func bareName(name string) string { return separators.Replace(strings.ToLower(name)) }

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
			// The new group does not contain the old one, because that would change the precedence of variables.
			inv.Groups["masters"] = Group{Hosts: g.Hosts, Groups: g.Groups}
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
		groups := inv.groupsFor(r)
		hosts := inv.hostsIn(groups...)
		if r.name == "workers" { // Groups such as kube_node may contain the masters.
			hosts = inv.withoutMasters(hosts)
		}
		if len(hosts) > 0 {
			inv.Groups[r.name] = groupOf(hosts)
			inv.taken[r.name] = strings.Join(groups, " with ")
		}
	}
}

func groupOf(hosts []string) (g Group) {
	for _, h := range hosts {
		g.Hosts = append(g.Hosts, Text{Value: h})
	}
	return g
}

// groupsFor returns the group that plainly has a role and contains all others that may have it, or else the
// groups that are plainly its parts. The result is nil if the names leave any doubt.
func (inv *Inventory) groupsFor(r role) []string {
	plain, related := inv.groupsLike(r.plain()), inv.groupsLike(r.related())
	if len(related) == 0 && inv.trustsVagueNames(r) {
		plain = inv.groupsLike(r.vague())
		if narrower := slices.DeleteFunc(slices.Clone(plain), namesAllHosts); len(narrower) > 0 {
			plain = narrower
		}
		related = plain
	}
	candidates := inv.hostsIn(related...)
	for _, name := range plain {
		if hosts, _ := inv.Members(name); len(hosts) == len(candidates) {
			return []string{name}
		}
	}
	if r.isDividedInto(related) {
		return related
	}
	return nil
}

// allHosts matches names such as all-nodes. Such a group may also have load balancers and other hosts.
var allHosts = lazy.Regexp(`^` + filler + `all` + filler + `$`)

func namesAllHosts(group string) bool { return allHosts().MatchString(bareName(group)) }

// trustsVagueNames reports whether a vague name is enough for a role. A group of controllers or managers may be
// Ansible's or OpenStack's, unless the inventory also has workers.
func (inv *Inventory) trustsVagueNames(r role) bool {
	return r.name != "masters" || len(inv.groupsLike(workersRole.plain())) > 0
}

// isDividedInto reports whether some groups plainly have the role, and their names only differ in the order in
// which their hosts have joined, such as first_master and other_masters.
func (r role) isDividedInto(groups []string) bool {
	var stems []string
	for _, name := range groups {
		stem := joinOrder().ReplaceAllString(bareName(name), "")
		stems = append(stems, strings.TrimSuffix(stem, "s"))
	}
	stems = slices.Compact(stems)
	return len(stems) == 1 && r.plain().MatchString(stems[0])
}

// joinOrder matches the words that tell the master of 'kubeadm init' from those that have joined.
var joinOrder = lazy.Regexp(`first|init(?:ial)?|primary|main|leader|additional|other|secondary|standby|join(?:ing)?|extra|follower`)

// groupsLike returns the groups with such a name that are not empty, sorted.
func (inv *Inventory) groupsLike(like *regexp.Regexp) []string {
	var list []string
	for name, g := range inv.Groups {
		bare := bareName(name)
		hasMembers := len(g.Hosts) > 0 || len(g.Groups) > 0
		if hasMembers && like.MatchString(bare) && !otherProduct().MatchString(bare) {
			list = append(list, name)
		}
	}
	slices.Sort(list)
	return list
}

// hostsIn returns the hosts of some groups, sorted.
func (inv *Inventory) hostsIn(groups ...string) []string {
	hosts, visited := map[string]bool{}, map[string]bool{}
	for _, name := range groups {
		inv.gather(name, hosts, visited)
	}
	return slices.Sorted(maps.Keys(hosts))
}

// withoutMasters removes the masters from a list of hosts.
func (inv *Inventory) withoutMasters(hosts []string) []string {
	masters, _ := inv.Members("masters")
	return slices.DeleteFunc(hosts, func(host string) bool {
		_, isMaster := slices.BinarySearch(masters, host)
		return isMaster
	})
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
		return display.Message("there is no group %q, and several may be meant: %s; "+
			"if these are several clusters, work on one at a time: --%[1]s %[3]s; if they are one: --%[1]s %[4]s",
			name, shortList(related), related[0], strings.Join(related, ","))
	case len(related) == 1:
		return fmt.Sprintf("%s, or name them: --%s %s", text, name, related[0])
	case len(inv.Groups) > 0:
		return display.Message("%s, or name them with --%s GROUP; its groups: %s", text, name, shortList(slices.Sorted(maps.Keys(inv.Groups))))
	}
	return fmt.Sprintf("%s, or name them: --%s all", text, name)
}

// shortList lists names for a message. Of many, only the first ones are given.
func shortList(names []string) string {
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
		if related := inv.groupsLike(workersRole.related()); len(related) > 0 {
			say("no hosts count as workers, although these groups sound like them: %s; choose with --workers %s", shortList(related), related[0])
		}
		return lines
	}
	_, exists := inv.Groups[name]
	chosenByUser := taken && group == ""
	if !exists || chosenByUser {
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
	related := inv.groupsLike(mastersRole.related())
	if leftOut := inv.withoutMasters(inv.hostsIn(related...)); len(leftOut) > 0 {
		say("left out, although in groups that sound like masters: %s; if they belong to this cluster, use --masters %s; "+
			"another cluster needs a run of its own, with --masters GROUP",
			shortList(leftOut), strings.Join(related, ","))
	}
	if groups, first := inv.clusters(); len(groups) > 1 {
		say("the masters seem to belong to several clusters (%s); work on one at a time, such as --masters %s, or give each its own inventory",
			shortList(groups), strings.Join(first, ","))
	}
	return lines
}

// aboutParts is AboutRole for merged inventories.
func (inv *Inventory) aboutParts(name string) []string {
	var lines []string
	all, _ := inv.Members(name)
	noPartHasAll := true
	for _, part := range inv.parts {
		lines = append(lines, part.AboutRole(name)...)
		hosts, _ := part.Members(name)
		if len(hosts) >= len(all) {
			noPartHasAll = false
		}
	}
	if name == "masters" && noPartHasAll {
		const text = "the masters are from several inventories; if these are several clusters, renew one at a time, with a single -i"
		lines = append(lines, clip(inv.Source.Name+": "+text))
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
		hasSomeMasters := len(hosts) > 0 && len(hosts) < len(masters)
		overlapsEarlierGroup := slices.ContainsFunc(hosts, func(h string) bool { return used[h] })
		if !hasSomeMasters || overlapsEarlierGroup {
			continue
		}
		for _, h := range hosts {
			used[h] = true
		}
		groups = append(groups, name)
		if first == nil {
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
	if name == "masters" {
		out.Overlays = inv.OverlaysFor(hosts)
	}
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
